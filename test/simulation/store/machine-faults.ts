/**
 * Machine faults that lose no synced data: crashes, restarts, paused processes, power loss (even during a write), slow, stalled
 * or full disks, failing syncs and write-backs, volumes that are detached by force, and clock jumps of up to a month.
 */
import { NOTHING_TO_UNDO, ifPresent, restartIfFailed, startIfDown, type Fault } from './fault.js';

export const MACHINE_FAULTS: readonly Fault[] = [
  {
    name: 'crash',
    lastsMs: [200, 8_000],
    begin: ({ cluster }, victim) => {
      if (cluster.starts(victim) % 4 === 2) cluster.disk(victim).cache.failWriteBack();
      cluster.crash(victim);
      return () => startIfDown(cluster, victim);
    },
  },
  {
    name: 'orderly restart',
    lastsMs: [200, 4_000],
    begin: ({ cluster }, victim) => {
      cluster.shutDown(victim);
      return () => startIfDown(cluster, victim);
    },
  },
  {
    name: 'power loss',
    lastsMs: [200, 8_000],
    begin: (scene, victim) => {
      const { cluster } = scene;
      if (!scene.mayLosePowerAt(victim)) return null;
      cluster.powerLoss(victim, cluster.starts(victim) % 3 === 2 ? 'volume' : 'machine');
      return () => startIfDown(cluster, victim);
    },
  },
  {
    name: 'power loss of all',
    lastsMs: [100, 1_500],
    begin: (scene) => {
      const { cluster } = scene;
      const up = cluster.nodes.filter((name) => cluster.isUp(name));
      if (!scene.mayLosePowerAt(...up)) return null;
      for (const name of up) cluster.powerLoss(name);
      return () => up.forEach((name) => startIfDown(cluster, name));
    },
  },
  {
    name: 'process stopped',
    lastsMs: [100, 12_000],
    begin: ({ cluster }, victim) => {
      cluster.stop(victim);
      return ifPresent(cluster, victim, () => cluster.goOn(victim));
    },
  },
  {
    name: 'clock jump',
    lastsMs: [0, 0],
    begin: ({ cluster, random, profile }, victim) => {
      const { zone } = cluster.memberOf(victim);
      const isInZone = (node: string): boolean => cluster.memberOf(node).zone === zone;
      if (profile?.hasLimits && cluster.nodes.some((node) => !isInZone(node) && cluster.skewOf(node) !== 0)) return null;
      const skewMs = (random.fraction() - 0.5) * 2 * random.pick([1_000, 3_600_000, 30 * 24 * 3_600_000]);
      // The hosts of a zone share a time server.
      for (const node of profile?.hasLimits ? cluster.nodes.filter(isInZone) : [victim]) cluster.skew(node, skewMs);
      return NOTHING_TO_UNDO;
    },
  },
  {
    name: 'slow disk',
    lastsMs: [500, 8_000],
    begin: ({ cluster, random }, victim) => {
      cluster.disk(victim).slow(2 + 98 * random.fraction());
      return ifPresent(cluster, victim, () => cluster.disk(victim).slow(1));
    },
  },
  {
    name: 'stalled disk',
    lastsMs: [200, 3_000],
    begin: ({ cluster }, victim) => {
      cluster.disk(victim).stall();
      return ifPresent(cluster, victim, () => cluster.disk(victim).resume());
    },
  },
  {
    name: 'full disk',
    lastsMs: [500, 6_000],
    begin: ({ cluster }, victim) => {
      // Half of the disks stop at their reserve.
      if (Math.floor(cluster.clock.monotonicMs()) % 2 === 0 && cluster.isUp(victim)) {
        cluster.node(victim).room.setLevel('spent');
        return ifPresent(cluster, victim, () => cluster.isUp(victim) && cluster.node(victim).room.setLevel('ok'));
      }
      cluster.fillDisk(victim);
      return ifPresent(cluster, victim, () => {
        cluster.freeDisk(victim);
        restartIfFailed(cluster, victim);
      });
    },
  },
  {
    name: 'failing syncs',
    lastsMs: [500, 4_000],
    begin: (scene, victim) => {
      const { cluster } = scene;
      if (!scene.mayLosePowerAt(victim)) return null; // a failed sync loses unsynced data, as a power loss does
      cluster.failSyncs(victim);
      return ifPresent(cluster, victim, () => {
        cluster.mendSyncs(victim);
        restartIfFailed(cluster, victim);
      });
    },
  },
];
