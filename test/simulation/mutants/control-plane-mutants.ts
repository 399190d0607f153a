/** Bugs in changes of workers and in the verdict of `ok-to-stop`, which the simulation of the control plane must find. */
import type { Mutant } from './mutant.js';

const SEEDS = 'test/simulation/mutants/control-plane-seeds.ts';

export const CONTROL_PLANE_MUTANTS: readonly Mutant[] = [
  {
    name: 'only-their-own-host-checks-new-workers',
    breaks: 'M31: no worker gets rows before the other hosts have reached it',
    file: 'libs/store/src/node/membership/peer-check.ts',
    find: 'workerOf === undefined ? newcomers : []',
    replace: '[]',
    foundBy: SEEDS,
    test: 'with firewalls',
  },
  {
    name: 'stop-approved-before-a-change-of-workers',
    breaks: 'F18: a change needs both other zones, so ok-to-stop waits for a change of workers that is about to begin',
    file: 'libs/cluster/cluster-admin/status/verdicts.ts',
    find: '    imminentChange(survey, processes);',
    replace: '    null;',
    foundBy: SEEDS,
    test: 'rolls out workers',
  },
  {
    name: 'stop-approved-before-a-join',
    breaks: 'F18: a change needs both other zones, so ok-to-stop waits for a host that is about to join',
    file: 'libs/cluster/cluster-admin/status/findings.ts',
    find: '[...workerChangesOf(survey), ...joins]',
    replace: 'workerChangesOf(survey)',
    foundBy: SEEDS,
    test: 'invites a host',
  },
];
