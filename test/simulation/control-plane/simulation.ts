/** Runs one seed of the control plane's simulation. test/simulation/control-plane/README.md describes what is real and what is modelled. */
import { waitUntil } from '@app/runtime';
import { SeededRandom } from '@app/time';
import { Commands } from './commands.js';
import { Deployment } from './deployment.js';
import { Faults } from './faults.js';
import { Operator, type Procedure, PROCEDURES } from './operator.js';
import { Requests } from './requests.js';
import { type Rule, type Violation, World } from './world.js';

/** How long a command or a change may take after the last fault has healed. */
const PATIENCE_MS = 180_000;

export interface Outcome {
  readonly violation: Violation | null;
  readonly procedures: readonly Procedure[];
  /** The number of requests that had to succeed because of a positive verdict. */
  readonly judged: number;
  readonly trace: readonly string[];
}

/** Returns what a seed simulates. The plan does not depend on the product's code. */
export function planOf(seed: number) {
  const random = new SeededRandom(seed);
  return {
    procedures: Array.from({ length: 1 + random.below(3) }, () => random.pick(PROCEDURES)),
    faultCount: random.pick([0, 1, 2, 4]),
    firewallShare: random.pick([0, 0, 0.5]),
    hostsPerZone: random.pick([1, 1, 1, 1, 1, 2]),
    workers: random.pick([1, 1, 2]),
    isSyncSlow: random.pick([false, true, true]),
  };
}

export async function simulateControlPlane(seed: number): Promise<Outcome> {
  const { procedures, faultCount, firewallShare, hostsPerZone, workers, isSyncSlow } = planOf(seed);
  const world = new World(seed, hostsPerZone, isSyncSlow);
  const deployment = new Deployment(world, firewallShare);
  const requests = new Requests(world);
  const faults = new Faults(world, deployment, requests);
  const commands = new Commands(world, deployment);
  const operator = new Operator(world, deployment, commands, faults, requests);
  const isOverdue = (sinceMs: number): boolean => world.nowMs > Math.max(sinceMs, faults.healedAtMs) + PATIENCE_MS;

  async function eventually(rule: Rule, problem: () => string | null): Promise<void> {
    const sinceMs = world.nowMs;
    await waitUntil(() => problem() === null || isOverdue(sinceMs), { intervalMs: 500, clock: world.clock });
    const what = problem();
    if (what !== null) world.violate(rule, what);
  }

  let phase = 'operating' as 'operating' | 'checking' | 'done';
  async function operate(): Promise<void> {
    for (const host of deployment.hosts) host.serve(workers);
    for (const procedure of procedures) {
      world.note(`# ${procedure}`);
      await operator[procedure]();
    }
    faults.stop();
    await operator.awaitStatus();
    phase = 'checking';
    await eventually('change-never-ends', () => deployment.unfinishedChange() ?? deployment.leftover());
    await eventually('state-diverges', () => deployment.divergence());
    requests.stop();
    await world.sleep(Math.max(0, faults.healedAtMs - world.nowMs));
    await operator.awaitStatus();
    phase = 'done';
  }

  world.spawn(faults.inject(faultCount));
  world.spawn(operate());
  try {
    await world.run(() => phase === 'done' || (phase === 'operating' && isOverdue(commands.current.sinceMs)));
    const { line, reason } = commands.current;
    if (phase !== 'done') world.violate('change-never-ends', `triptych ${line} does not finish: ${reason}`);
    const lost = world.violation === null ? requests.lostAdd() : null;
    if (lost !== null) world.violate('add-lost', lost);
  } catch (error) {
    world.violate('exception', (error as Error).stack!);
  }
  return { violation: world.violation, procedures, judged: requests.counts.judged, trace: world.trace };
}
