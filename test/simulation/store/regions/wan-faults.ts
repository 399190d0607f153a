/** Faults that affect a whole region, or the network between two regions. */
import type { LinkQuality, TestRegions } from '@app/store/testing';
import type { SeededRandom } from '@app/time';
import { between, startIfDown } from '../fault.js';
import type { RegionScene } from './region-scene.js';

export interface WanFault {
  readonly name: string;
  /** Shortest and longest time until the fault is undone, ms. */
  readonly lastsMs: readonly [number, number];
  /** Returns a function that undoes the fault. */
  readonly begin: (world: TestRegions, one: RegionScene, other: RegionScene) => () => void;
}

/** One direction of a link between two nodes. */
type Link = readonly [from: string, to: string];

const nodesOf = ({ name, cluster }: RegionScene): string[] => cluster.nodes.map((node) => `${name}/${node}`);
const oneWay = (senders: readonly string[], receivers: readonly string[]): Link[] =>
  senders.flatMap((from) => receivers.map((to): Link => [from, to]));
const bothWays = (some: readonly string[], others: readonly string[]): Link[] => [
  ...oneWay(some, others),
  ...oneWay(others, some),
];

function cut(name: string, linksOf: (one: string[], other: string[], random: SeededRandom) => Link[]): WanFault {
  return {
    name,
    lastsMs: [500, 20_000],
    begin: ({ wan, random }, one, other) => {
      const links = linksOf(nodesOf(one), nodesOf(other), random);
      for (const link of links) wan.cut(...link);
      return () => links.forEach((link) => wan.repair(...link));
    },
  };
}

function degraded(name: string, qualityOf: (random: SeededRandom) => Partial<LinkQuality>): WanFault {
  return {
    name,
    lastsMs: [1_000, 10_000],
    begin: ({ wan, random }, one, other) => {
      const links = bothWays(nodesOf(one), nodesOf(other));
      const quality = { ...wan.quality, ...qualityOf(random) };
      for (const link of links) wan.degrade(...link, quality);
      return () => links.forEach((link) => wan.repair(...link));
    },
  };
}

export const WAN_FAULTS: readonly WanFault[] = [
  cut('regions cut apart', bothWays),
  cut('regions cut one way', oneWay),
  cut('node cut off from a region', (one, other, random) => bothWays([random.pick(one)], other)),
  degraded('loss between regions', (random) => ({ loss: between(random, [0.05, 0.5]) })),
  degraded('repetition between regions', () => ({ duplication: 0.5 })),
  degraded('reordering between regions', (random) => ({ latencyMs: [5, between(random, [200, 2_000])] })),
  {
    name: 'region killed',
    lastsMs: [500, 12_000],
    begin: (_, { cluster }) => {
      const up = cluster.nodes.filter((node) => cluster.isUp(node));
      for (const node of up) cluster.crash(node);
      return () => up.forEach((node) => startIfDown(cluster, node));
    },
  },
];
