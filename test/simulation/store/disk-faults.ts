/**
 * Faults that lose acknowledged data: a record is corrupted, a disk is lost, or an old disk is swapped back in. The guarantees
 * allow one such replica per row at a time, so the next fault waits until that replica has recovered.
 */
import { between, isPresent, isWitnessed, NOTHING_TO_UNDO, startIfDown, type Fault, type FaultScene } from './fault.js';

const OLD_DISK_AGE_MS: readonly [number, number] = [1_000, 15_000];

export const DISK_FAULTS: readonly Fault[] = [
  {
    name: 'rot',
    lastsMs: [0, 0],
    begin: (scene, victim) => {
      const { cluster, random } = scene;
      const records = cluster.recordsOf(victim, random.pick(scene.users));
      if (records.length === 0 || !scene.mayLoseDataAt(victim, 'a record')) return null;
      cluster.rotRecord(victim, random.pick(records), random.below(32));
      return NOTHING_TO_UNDO;
    },
  },
  {
    name: 'rot in the log, then a crash',
    lastsMs: [100, 3_000],
    begin: (scene, victim) => {
      const { cluster, random } = scene;
      const disk = cluster.disk(victim);
      const logs = disk.names().filter((name) => name.startsWith('log-') && disk.file(name).length > 0);
      if (logs.length === 0 || !scene.mayLoseDataAt(victim)) return null;
      cluster.crash(victim);
      const log = random.pick(logs);
      // A node that reuses its table reads only the last segment. It would find other damage later, during another node's fault.
      if (log !== logs.toSorted().at(-1)) disk.cache.reboot();
      disk.flipBit(log, random.below(disk.file(log).length), random.below(8));
      return () => startIfDown(cluster, victim);
    },
  },
  {
    name: 'disk lost',
    lastsMs: [200, 8_000],
    begin: (scene, victim) => {
      if (!scene.mayLoseDataAt(victim)) return null;
      scene.cluster.loseDisk(victim);
      return () => startIfDown(scene.cluster, victim);
    },
  },
  oldDisk('old disk swapped in, a copy', 'copy', () => true),
  // A node detects a rolled-back disk from the log position that its peers remember. It sends its position once a second, and
  // asks half of its peers at startup. The fault therefore waits until all peers have the latest position.
  oldDisk('disk rolled back', 'rollback', ({ cluster }, victim) => cluster.isUp(victim) && isWitnessed(cluster, victim)),
];

function oldDisk(name: string, as: 'copy' | 'rollback', isInScope: (scene: FaultScene, victim: string) => boolean): Fault {
  return {
    name,
    lastsMs: [0, 0],
    begin: (scene, victim) => {
      const { cluster, random } = scene;
      const old = cluster.snapshotDisk(victim);
      const awayMs = between(random, [100, 3_000]);
      const giveUpMs = cluster.clock.monotonicMs() + OLD_DISK_AGE_MS[1] + 10_000;
      const swap = (): void => {
        if (cluster.clock.monotonicMs() > giveUpMs || !isPresent(cluster, victim)) return;
        if (!isInScope(scene, victim)) return void cluster.clock.after(50, swap);
        if (!scene.mayLoseDataAt(victim)) return;
        cluster.restoreDisk(victim, old, as);
        scene.recordFault(name);
        cluster.clock.after(awayMs, () => startIfDown(cluster, victim));
      };
      // The swap happens later, so the old disk lacks the writes since the snapshot.
      cluster.clock.after(between(random, OLD_DISK_AGE_MS), swap);
      return null;
    },
  };
}
