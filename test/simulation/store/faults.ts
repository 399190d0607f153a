/**
 * All simulated faults. They are modeled on Jepsen's nemeses, the simulators of TigerBeetle and FoundationDB, and bug reports for
 * Cassandra, ScyllaDB and Riak. A group is chosen by weight, and then one of its faults uniformly.
 */
import { GOOD_LINK } from '@app/store/testing';
import type { SeededRandom } from '@app/time';
import { DISK_FAULTS } from './disk-faults.js';
import { restartIfFailed, type Fault, type FaultScene } from './fault.js';
import { MACHINE_FAULTS } from './machine-faults.js';
import { MEMBERSHIP_FAULTS } from './membership-faults.js';
import { NETWORK_FAULTS } from './network-faults.js';
import { TRAPS } from './traps.js';

const GROUPS: readonly { readonly weight: number; readonly faults: readonly Fault[] }[] = [
  { weight: 3, faults: NETWORK_FAULTS },
  { weight: 3, faults: MACHINE_FAULTS },
  { weight: 2, faults: TRAPS },
  { weight: 2, faults: DISK_FAULTS },
  { weight: 1, faults: MEMBERSHIP_FAULTS },
];

export const FAULTS: readonly Fault[] = GROUPS.flatMap(({ faults }) => faults);

export function pickFault(random: SeededRandom): Fault {
  return random.pick(random.pick(GROUPS.flatMap(({ weight, faults }) => Array.from({ length: weight }, () => faults))));
}

/** Ends every fault that can be undone. Lost data stays lost. */
export function healAll({ cluster }: Pick<FaultScene, 'cluster'>): void {
  cluster.heal();
  cluster.network.quality = GOOD_LINK;
  for (const name of cluster.nodes) {
    cluster.disk(name).slow(1);
    cluster.disk(name).resume();
    cluster.freeDisk(name);
    cluster.mendSyncs(name);
    cluster.goOn(name);
    restartIfFailed(cluster, name);
  }
}
