/** The built-in drills, each of which reproduces a real way in which a zone or a region can fail. */
import type { DrillScript, Fault, Step } from './drill-script.js';

export interface DrillTimes {
  readonly warmUpS: number;
  readonly baselineS: number;
  readonly faultS: number;
  readonly afterS: number;
}

export const DEFAULT_TIMES: DrillTimes = { warmUpS: 4, baselineS: 8, faultS: 12, afterS: 20 };
export const BRIEF_TIMES: DrillTimes = { warmUpS: 3, baselineS: 6, faultS: 8, afterS: 7 };

export interface DrillTargets {
  readonly zone: string;
  readonly node: string;
  readonly gateway: string;
  readonly cache: string;
}

/** This delay makes a zone about ten times slower, since a healthy quorum read takes about 2 ms on one machine. */
const TEN_TIMES_SLOW_MS = 10;
/** A watermark trails by up to two pull rounds. After this long, it covers writes of the load. */
const WATERMARK_BASELINE_S = 25;
const AN_HOUR_MS = 3_600_000;

interface NamedDrill {
  readonly about: string;
  readonly fault: (targets: DrillTargets) => Fault;
  /** Overrides the default timeline, which is one continuous fault. */
  readonly steps?: (targets: DrillTargets, times: DrillTimes) => readonly Step[];
}

const NAMED = {
  'zone-kill': {
    about: 'every process of a zone is killed, and later restarted',
    fault: ({ zone }) => ({ kind: 'kill', target: zone }),
  },
  'zone-partition': {
    about: 'a zone is cut off from the others, while devices still reach its gateway',
    fault: ({ zone }) => ({ kind: 'cut', target: zone, way: 'both' }),
  },
  'zone-partition-one-way': {
    about: 'a zone can receive, but not send',
    fault: ({ zone }) => ({ kind: 'cut', target: zone, way: 'out' }),
  },
  'zone-slow': {
    about: 'messages from a zone take about ten times longer',
    fault: ({ zone }) => ({ kind: 'slow', target: zone, delayMs: TEN_TIMES_SLOW_MS, jitterMs: TEN_TIMES_SLOW_MS }),
  },
  'zone-pause': {
    about: 'every process of a zone hangs (SIGSTOP) while its connections stay open',
    fault: ({ zone }) => ({ kind: 'pause', target: zone }),
  },
  'gateway-kill': {
    about: 'the gateway of a zone is killed while its store nodes keep running',
    fault: ({ gateway }) => ({ kind: 'kill', target: gateway }),
  },
  'node-kill': { about: 'one store node is killed, and later restarted', fault: ({ node }) => ({ kind: 'kill', target: node }) },
  'rolling-restart': {
    about: 'every process is stopped and restarted, one after the other',
    fault: () => ({ kind: 'rolling-restart', target: 'all' }),
  },
  'disk-full': { about: 'the disk of one store node is full', fault: ({ node }) => ({ kind: 'disk-full', target: node }) },
  'clock-skew': {
    about: 'the clocks of a zone are an hour ahead',
    fault: ({ zone }) => ({ kind: 'clock-skew', target: zone, skewMs: AN_HOUR_MS }),
  },
  flapping: {
    about: 'a zone is cut off for one second out of every two',
    fault: ({ zone }) => ({ kind: 'cut', target: zone, way: 'both' }),
    steps: ({ zone }, { warmUpS, baselineS, faultS }) =>
      Array.from({ length: Math.floor(faultS / 2) }, (_, index) => ({
        atS: warmUpS + baselineS + 2 * index,
        forS: 1,
        fault: { kind: 'cut', target: zone, way: 'both' } as const,
      })),
  },
  'lossy-link': {
    about: '2% of the messages between a zone and the others are lost and retransmitted by TCP',
    fault: ({ zone }) => ({ kind: 'lossy', target: zone, delayMs: 1, loss: 0.02 }),
  },
  overload: { about: 'five times the load, more than the cluster can serve', fault: () => ({ kind: 'load', factor: 5 }) },
  'cache-zone-loss': {
    about: 'the cache of a zone is killed, and later restarted empty',
    fault: ({ cache }) => ({ kind: 'kill', target: cache }),
  },
  'region-loss': {
    about: 'every process of a region is killed, and later restarted',
    fault: () => ({ kind: 'kill', target: 'region-2' }),
  },
  'region-partition': {
    about: 'a region is cut off from the others, while devices still write in all of them',
    fault: () => ({ kind: 'cut', target: 'region-2', way: 'both' }),
  },
} as const satisfies Record<string, NamedDrill>;

export type DrillName = keyof typeof NAMED;
export const DRILL_NAMES = Object.keys(NAMED) as DrillName[];
export const isRegionDrill = (name: DrillName): boolean => name.startsWith('region-');
export const isCacheDrill = (name: DrillName): boolean => name.startsWith('cache-');
export const isDrillName = (name: string): name is DrillName => Object.hasOwn(NAMED, name);

export function namedDrill(name: DrillName, targets: DrillTargets, times: DrillTimes): DrillScript {
  const { about, fault, steps }: NamedDrill = NAMED[name];
  const { warmUpS, baselineS, afterS } = times;
  const atS = warmUpS + (isRegionDrill(name) ? Math.max(baselineS, WATERMARK_BASELINE_S) : baselineS);
  // Restarting every process takes a while, however short the other phases are.
  const forS = name === 'rolling-restart' ? Math.max(times.faultS, 60) : times.faultS;
  const one: Step = { atS, forS, fault: fault(targets) };
  return {
    name,
    about,
    warmUpS,
    durationS: atS + forS + afterS,
    steps: steps === undefined ? [one] : [...steps(targets, times)],
  };
}
