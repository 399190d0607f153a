/**
 * Faults of one zone at a time, under which abandoned writes must stay dead. Each fault waits for a message of a write, because
 * a random moment rarely catches one in flight. A cut behaves as it does with TCP: what was sent meanwhile arrives when the cut
 * ends, unless its connection was reset.
 */
import { between, allProcesses, ifPresent, startIfDown, type Fault, type FaultScene } from './fault.js';
import type { Gateway } from './gateway.js';
import { MACHINE_FAULTS } from './machine-faults.js';
import { MEMBERSHIP_FAULTS } from './membership-faults.js';

export interface ZoneScene extends FaultScene {
  readonly clients: readonly Gateway[];
  after(delayMs: number, task: () => void): void;
}

interface ZoneFault {
  readonly name: string;
  /** Returns a function that ends the fault within RECOVERY_MS. */
  readonly begin: (scene: ZoneScene, zone: string) => () => void;
}

const LASTS_MS = [
  [50, 2_500],
  [2_500, 12_000],
] as const;
/** The links and processes of a zone do not all recover at once. */
const RECOVERY_MS = 600;
/** The pause before the same zone fails again, and before another zone may fail. */
const SAME_ZONE_PAUSE_MS: readonly [number, number] = [0, 1_500];
const OTHER_ZONE_PAUSE_MS: readonly [number, number] = [5_000, 6_000];
const WAIT_FOR_WRITE_MS = 2_000;
const WRITE_MESSAGES = ['store.prepare', 'store.commit', 'store.commit-all', 'apply', 'push', 'applied', 'pushed'];
/** How long a connection survives a cut. */
const DEAD_AFTER_MS = 2_000;
/** These are no failures, so they may happen in any zone at any time. */
const CHANGES: readonly Fault[] = [...MEMBERSHIP_FAULTS, ...MACHINE_FAULTS.filter(({ name }) => name === 'clock jump')];
const CHANGE_SHARE = 0.3;

const nodesUpIn = ({ cluster }: ZoneScene, zone: string): string[] =>
  cluster.nodes.filter((name) => name[0] === zone && cluster.isUp(name));

const recoverEach =
  (scene: ZoneScene, steps: readonly (() => void)[]): (() => void) =>
  () => {
    for (const step of steps) scene.after(between(scene.random, [0, RECOVERY_MS]), step);
  };

function cut(name: string, directions: readonly ('in' | 'out')[]): ZoneFault {
  return {
    name,
    begin: (scene, zone) => {
      const { cluster, random } = scene;
      const { network } = cluster;
      const processes = allProcesses(scene);
      const links = processes
        .filter((inside) => inside.zone === zone)
        .flatMap((inside) =>
          processes
            .filter((outside) => outside.zone !== zone)
            .flatMap(({ name: other }) => directions.map((way) => (way === 'in' ? [other, inside.name] : [inside.name, other]))),
        ) as [string, string][];
      for (const [from, to] of links) network.stall(from, to);
      let isOver = false;
      if (random.fraction() < 0.5) scene.after(DEAD_AFTER_MS, () => isOver || links.forEach((link) => network.reset(...link)));
      const recover = recoverEach(
        scene,
        links.map((link) => () => network.repair(...link)),
      );
      return () => {
        isOver = true;
        recover();
      };
    },
  };
}

export const ZONE_FAULTS: readonly ZoneFault[] = [
  cut('zone cut off, with late delivery', ['in', 'out']),
  cut('zone hears nobody, with late delivery', ['in']),
  cut('zone reaches nobody, with late delivery', ['out']),
  {
    name: 'zone killed',
    begin: (scene, zone) => {
      const { cluster, random } = scene;
      const nodes = nodesUpIn(scene, zone);
      const losesPower = random.fraction() < 0.5 && scene.mayLosePowerAt(...nodes);
      for (const node of nodes) {
        if (losesPower) cluster.powerLoss(node);
        else cluster.crash(node);
        // A machine that dies takes its unsent bytes with it.
        for (const { name } of allProcesses(scene)) cluster.network.cut(node, name);
      }
      return recoverEach(
        scene,
        nodes.map((node) => () => {
          for (const { name } of allProcesses(scene)) cluster.network.repair(node, name);
          startIfDown(cluster, node);
        }),
      );
    },
  },
  {
    name: 'zone frozen',
    begin: (scene, zone) => {
      const { cluster, clients, random } = scene;
      const nodes = nodesUpIn(scene, zone);
      const gateways = random.fraction() < 0.5 ? clients.filter((gateway) => gateway.zone === zone) : [];
      for (const node of nodes) cluster.stop(node);
      for (const gateway of gateways) gateway.freeze();
      return recoverEach(scene, [
        ...nodes.map((node) => ifPresent(cluster, node, () => cluster.goOn(node))),
        ...gateways.map((gateway) => () => gateway.resume()),
      ]);
    },
  },
];

/** Injects one fault after another until the scene stops harming. */
export function injectZoneFaults(scene: ZoneScene, zone = scene.random.pick(scene.clients).zone): void {
  const { cluster, random } = scene;
  const fault = random.pick(ZONE_FAULTS);
  let hasBegun = false;
  const begin = (): void => {
    if (hasBegun || !scene.isHarming) return;
    hasBegun = true;
    scene.recordFault(fault.name);
    const end = fault.begin(scene, zone);
    scene.after(between(random, random.pick(LASTS_MS)), () => {
      end();
      const next = random.fraction() < 0.8 ? zone : random.pick(scene.clients).zone;
      const pauseMs = between(random, next === zone ? SAME_ZONE_PAUSE_MS : OTHER_ZONE_PAUSE_MS);
      scene.after(RECOVERY_MS + pauseMs, () => scene.isHarming && injectZoneFaults(scene, next));
    });
  };
  const up = cluster.nodes.filter((name) => cluster.isUp(name));
  const change = random.pick(CHANGES);
  if (random.fraction() < CHANGE_SHARE && change.begin(scene, random.pick(up)) !== null) scene.recordFault(change.name);

  const inside = allProcesses(scene).flatMap(({ name, zone: its }) => (its === zone ? [name] : []));
  const kind = random.pick(WRITE_MESSAGES);
  scene.trap(fault.name, WAIT_FOR_WRITE_MS, (message) => {
    const isWrite = message.kind === kind || (WRITE_MESSAGES.includes(message.kind) && random.fraction() < 0.2);
    if (!hasBegun && isWrite && (inside.includes(message.from) || inside.includes(message.to))) scene.after(0, begin);
    return null;
  });
  scene.after(WAIT_FOR_WRITE_MS, begin);
}
