/** Simulates the control plane until a seed has a violation. Runs only with a planted bug. The filters only save time. */
import { expect, it } from 'vitest';
import { planOf, simulateControlPlane } from '../control-plane/simulation.js';

const SEEDS_AT_MOST = 20;

it.each<[string, (plan: ReturnType<typeof planOf>) => boolean]>([
  ['with firewalls', ({ firewallShare }) => firewallShare > 0],
  ['that rolls out workers', ({ procedures }) => procedures[0] === 'rollOutWorkers'],
  ['that invites a host', ({ procedures }) => procedures[0] === 'inviteHost'],
])('no seed %s has a violation', async (_, isWanted) => {
  for (let seed = 1, tried = 0; tried < SEEDS_AT_MOST; seed++) {
    const plan = planOf(seed);
    if (plan.hostsPerZone > 1 || plan.procedures.length > 1 || !isWanted(plan)) continue;
    tried++;
    const { violation } = await simulateControlPlane(seed);
    expect(violation && `seed ${seed}: ${violation.rule}: ${violation.what}`).toBeNull();
  }
});
