/**
 * Moves devices away from a region, and back. DNS comes first, and needs nothing from that region. Connections are closed only
 * after the TTL, because a device that reconnects earlier would get the same address again.
 */
import { sleep } from '@app/runtime';
import { CommandError } from '@app/terminal';
import { applyPlan, type Waiting, waitForStep } from './apply-plan.js';
import type { ManagedName } from './dns-file.js';
import { makePlan, type Plan, unsafeReason } from './routing-plan.js';

/** The gateways of the region. */
export interface RegionGateways {
  /** @throws CommandError if the setting cannot be stored */
  setDrained(isDrained: boolean): Promise<void>;
  /** Returns the number of client requests that each responding gateway has received since it started. */
  requestCounts(): Promise<ReadonlyMap<string, number>>;
}

export interface Drain extends Waiting {
  readonly managed: ManagedName;
  readonly region: string;
  /** Null if only DNS is to change. */
  readonly gateways: RegionGateways | null;
  /** The traffic has moved when the region receives at most this many requests per second. */
  readonly maxRate: number;
}

const RATE_WINDOW_MS = 3_000;
/** Gateways apply a setting within two seconds or so. A longer wait would let the plan become stale. */
const HEALTHY_WITHIN_MS = 15_000;

/**
 * @returns whether every provider has the change
 * @throws CommandError if a step fails or times out; running the drain again is safe
 */
export async function drainRegion(plan: Plan, drain: Drain): Promise<boolean> {
  const { managed, region, gateways, clock, output } = drain;
  const isComplete = await applyPlan(managed.name, plan, drain);
  const ttlS = Math.max(...plan.steps.map(({ before }) => before!.ttlS));
  output.print(`waiting ${ttlS} s for resolvers to forget the addresses of ${region}`);
  await sleep(ttlS * 1_000, { clock });
  if (gateways === null) return isComplete;

  const now = await makePlan(managed, { kind: 'drain', region });
  const isUndone = now.steps.some(
    ({ before }) =>
      before!.generation > plan.steps[0]!.after.generation &&
      before!.targets.some((one) => one.region === region && !one.isDrained),
  );
  const unsafe = isUndone ? 'the drain was undone in the meantime' : unsafeReason(now);
  if (unsafe !== null) throw new CommandError(`the connections of ${region} were not closed: ${unsafe}`);
  await gateways.setDrained(true);
  output.print(`the gateways of ${region} are closing their streams and connections`);
  await waitForStep(`waiting for traffic to leave ${region}`, drain, async () => {
    const rate = await requestRate(gateways, drain);
    if (rate === null) return 'no gateway reports its requests';
    if (rate > drain.maxRate) return `it still receives ${rate.toFixed(1)} requests per second`;
    output.print(`${region} is drained: it receives ${rate.toFixed(1)} requests per second`);
    return null;
  });
  return isComplete;
}

/**
 * A drained region fails its health check, so DNS changes only after the gateways are undrained and healthy.
 * @returns whether every provider has the change
 * @throws CommandError if the region does not become healthy, or a step fails
 */
export async function undoDrain(plan: Plan, drain: Drain): Promise<boolean> {
  const { managed, region, gateways } = drain;
  await gateways?.setDrained(false);
  const health = new Map(plan.health);
  const own = plan.steps[0]!.after.targets.filter((target) => target.region === region);
  const waiting = { ...drain, timeoutMs: Math.min(drain.timeoutMs, HEALTHY_WITHIN_MS) };
  await waitForStep(`waiting for ${region} to become healthy`, waiting, async () => {
    await Promise.all(own.map(async (target) => health.set(target.address, await managed.probe(target))));
    const problems = own.map(({ address }) => health.get(address));
    return problems.includes(null) ? null : `${[...new Set(problems)].join(', ')}; DNS was not changed`;
  });
  return applyPlan(managed.name, { ...plan, health }, drain);
}

/** Returns requests per second, or null if no gateway has responded twice. */
async function requestRate(gateways: RegionGateways, { clock }: Waiting): Promise<number | null> {
  const first = await gateways.requestCounts();
  const startedMs = clock.monotonicMs();
  await sleep(RATE_WINDOW_MS, { clock });
  const seconds = (clock.monotonicMs() - startedMs) / 1_000;
  const counts = [...(await gateways.requestCounts())].filter(([gateway]) => first.has(gateway));
  // A count that has fallen belongs to a gateway that has restarted.
  const added = counts.map(([gateway, count]) => (count < first.get(gateway)! ? count : count - first.get(gateway)!));
  return added.length === 0 ? null : added.reduce((sum, count) => sum + count) / seconds;
}
