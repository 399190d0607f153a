/** Computes what a command would change at each provider, and whether that is safe. Nothing is written here. */
import { createHash } from 'node:crypto';
import { CommandError, commandTo } from '@app/terminal';
import type { ManagedName } from './dns-file.js';
import type { DnsProvider } from './dns-provider.js';
import { publishedIn, type Routing } from './routing.js';

/** `sync` makes DNS match the file, but leaves drained regions drained. The others change nothing except one region's state. */
export type Goal = { readonly kind: 'sync' } | { readonly kind: 'drain' | 'undo'; readonly region: string };

export interface Step {
  readonly provider: DnsProvider;
  readonly before: Routing | null;
  readonly after: Routing;
}

export interface Plan {
  /** The new generation and a checksum of the steps, such as `4-9f2c1a`. */
  readonly id: string;
  readonly steps: readonly Step[];
  /** A line for each skipped provider. */
  readonly failures: readonly string[];
  /** For each address, why it is unhealthy, or null. */
  readonly health: ReadonlyMap<string, string | null>;
}

/**
 * A provider that cannot be read is skipped, so that one vendor's outage does not prevent a drain at the other.
 * @throws CommandError if no provider can be changed, or the name has another owner
 */
export async function makePlan(managed: ManagedName, goal: Goal): Promise<Plan> {
  const { name, owner, providers, probe } = managed;
  const failures: string[] = [];
  const found: Omit<Step, 'after'>[] = [];
  for (const [index, result] of (await Promise.allSettled(providers.map((provider) => provider.read(name)))).entries()) {
    const provider = providers[index]!;
    if (result.status === 'rejected') {
      if (!(result.reason instanceof CommandError)) throw result.reason;
      failures.push(`${provider.label}: ${result.reason.message}`);
    } else if (result.value !== null && result.value.owner !== owner) {
      throw new CommandError(`${provider.label}: ${name} belongs to the owner ${result.value.owner}, not ${owner}`);
    } else if (goal.kind !== 'sync' && !result.value?.targets.some(({ region }) => region === goal.region)) {
      failures.push(`${provider.label}: ${name} has no region ${JSON.stringify(goal.region)}: see ${commandTo('region', 'dns')}`);
    } else found.push({ provider, before: result.value });
  }
  if (found.length === 0) throw new CommandError(failures.join('; '));

  // The providers converge on the latest generation, in case one has missed a change.
  const [latest] = found.flatMap(({ before }) => before ?? []).sort((a, b) => b.generation - a.generation);
  const after = routingFor(goal, managed, latest);
  const steps = found.map((step) => ({ ...step, after }));
  const targets = new Map(after.targets.map((target) => [target.address, target]));
  const health = await Promise.all([...targets].map(async ([address, target]) => [address, await probe(target)] as const));
  const checksum = createHash('sha256').update(
    JSON.stringify([name, goal, after, found.map(({ provider, before }) => [provider.label, before])]),
  );
  return { id: `${after.generation}-${checksum.digest('hex').slice(0, 6)}`, steps, failures, health: new Map(health) };
}

function routingFor(goal: Goal, { owner, ttlS, targets }: ManagedName, latest: Routing | undefined): Routing {
  const generation = (latest?.generation ?? 0) + 1;
  if (goal.kind === 'sync') {
    const drained = latest?.targets.filter(({ isDrained }) => isDrained).map(({ region }) => region) ?? [];
    return { owner, generation, ttlS, targets: targets.map((one) => ({ ...one, isDrained: drained.includes(one.region) })) };
  }
  const isDrained = goal.kind === 'drain';
  return {
    ...latest!,
    generation,
    targets: latest!.targets.map((one) => (one.region === goal.region ? { ...one, isDrained } : one)),
  };
}

/** Returns why the plan must not be applied, or null. */
export function unsafeReason({ steps, health }: Plan): string | null {
  for (const { provider, before, after } of steps) {
    const published = publishedIn(after);
    const healthy = published.filter(({ address }) => health.get(address) === null);
    if (healthy.length === 0) return 'the name would be left without a healthy address';
    const isServing = (region: string): boolean => [...healthy, ...publishedIn(before)].some((one) => one.region === region);
    const unready = published.find(({ region }) => !isServing(region));
    if (unready !== undefined) return `the region ${unready.region} would get traffic, but none of its addresses is healthy`;
    if (!provider.hasWeights && new Set(after.targets.map(({ weight }) => weight).filter(Boolean)).size > 1)
      return `${provider.label} has no weights: give all regions the same weight, or 0`;
  }
  return null;
}
