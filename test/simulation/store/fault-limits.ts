/**
 * Keeps faults within what the store is guaranteed to survive: at most one replica of a row has lost data at any time. Faults
 * check here before they take effect.
 */
import type { TestCluster } from '@app/store/testing';
import { isPresent, isWitnessed, type FaultScene } from './fault.js';
import type { Gateway } from './gateway.js';
import type { SeedProfile } from './seed-profile.js';

export interface LimitedRun {
  readonly cluster: TestCluster;
  readonly profile: SeedProfile;
  readonly clients: readonly Gateway[];
  readonly users: readonly string[];
  readonly isHarming: boolean;
  count(what: string, times?: number): void;
}

export class FaultLimits implements Pick<FaultScene, 'mayLoseDataAt' | 'mayLosePowerAt' | 'mayChangeMembers'> {
  /** The node that may have lost data and has not recovered yet. */
  #incomplete: string | null = null;
  /** Whether that node may have lost more than individual records. */
  #hasLostMore = false;
  #diskFaultCount = 0;

  constructor(private readonly run: LimitedRun) {}

  /** Number of times that a node was allowed to lose data. */
  get diskFaultCount(): number {
    return this.#diskFaultCount;
  }

  mayLoseDataAt(name: string, loses: 'a record' | 'more' = 'more'): boolean {
    if (!this.run.isHarming || !this.run.cluster.isSettled) return false;
    this.#clearIfWhole();
    if (this.#incomplete !== null && this.#incomplete !== name) return false;
    this.#hasLostMore = loses === 'more' || (this.#incomplete === name && this.#hasLostMore);
    this.#incomplete = name;
    this.#diskFaultCount++;
    return true;
  }

  mayLosePowerAt(...names: readonly string[]): boolean {
    return !this.run.profile.isPeriodic || (names.length === 1 && this.mayLoseDataAt(names[0]!));
  }

  mayChangeMembers(): boolean {
    this.#clearIfWhole();
    const { cluster, clients, profile, isHarming } = this.run;
    const { epoch } = cluster.membership;
    const haveHeard = clients.every(({ store }) => store.ring.ring?.reply.epoch === epoch);
    const isBesideRot = profile.changesMembersBesideRot && this.#incomplete !== null && !this.#hasLostMore;
    const mayChange = isHarming && (this.#incomplete === null || isBesideRot) && cluster.isSettled && haveHeard;
    this.run.count('members may change beside a rotten record', Number(mayChange && isBesideRot));
    return mayChange;
  }

  /** Returns whether the node has recovered everything that it may have lost. */
  isWhole(name: string): boolean {
    // Once all peers have accepted its log position, an outdated disk would have been detected.
    return this.isUndamaged(name) && isWitnessed(this.run.cluster, name);
  }

  /** Returns whether the node is up, and has no rows to rebuild or sync. Reads all of its rows, to expose undetected damage. */
  isUndamaged(name: string): boolean {
    const { cluster, users } = this.run;
    if (!cluster.isUp(name)) return false;
    for (const user of users) cluster.touch(name, user);
    // Headers are cached in memory, so only the scrubber detects a corrupt header on disk.
    if (users.some((user) => cluster.hasDamagedRecord(name, user))) return false;
    const { damagedRows, slotSync } = cluster.node(name).stats();
    return damagedRows === 0 && slotSync.waitingSlots === 0;
  }

  #clearIfWhole(): void {
    const name = this.#incomplete;
    if (name !== null && (!isPresent(this.run.cluster, name) || this.isWhole(name))) this.#incomplete = null;
  }
}
