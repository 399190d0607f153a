/** Fits the load to a cluster: the operations that its gateways serve, and a rate that it can sustain. */
import { unlessAborted } from '@app/runtime';
import { CommandError } from '@app/terminal';
import type { DrillOptions } from './drill-options.js';
import { type DrillPorts, inPhase } from './drill-ports.js';
import { startGenerator } from './generator-process.js';
import { DEFAULT_PATIENCE } from './load/device.js';
import type { LoadPlan } from './load/load-plan.js';
import type { TestedCluster } from './target/tested-cluster.js';

const SHARE_OF_PEAK = 0.3;
const PEAK_MS = 4_000;
const PEAK_IN_FLIGHT = 32;
const MIN_RATE_PER_S = 20;
const WATCHERS_PER_ZONE = 8;

export interface Load {
  readonly plan: Omit<LoadPlan, 'durationMs' | 'userPrefix' | 'steps'>;
  /** Null if the rate was given, so that the peak was not measured. */
  readonly peakPerS: number | null;
}

export async function planLoad(
  { gateways, token, isCassandra }: TestedCluster,
  { seed, users, skew, listSize, mix, arrivals, rate, peak, generators }: DrillOptions,
  { build, output, signal }: DrillPorts,
): Promise<Load> {
  const paths = await pathsOf(gateways[0]!);
  const hasHome = paths.some((one) => one.endsWith('/home'));
  const hasEvents = paths.some((one) => one.endsWith('/favorites/events'));
  const missing = [!hasHome && 'home pages', !hasEvents && 'events'].filter(Boolean);
  if (missing.length > 0) output.print(`the load omits ${missing.join(' and ')}, which ${gateways[0]} does not serve`);
  const plan = {
    seed,
    gateways,
    users,
    skew,
    listSize,
    mix: hasHome ? mix : { ...mix, home: 0 },
    roamingShare: 0.5,
    readBackShare: 0.3,
    patience: DEFAULT_PATIENCE,
    watchersPerZone: hasEvents ? WATCHERS_PER_ZONE : 0,
    generators,
    process: arrivals,
    ratePerS: rate ?? 1,
    ...(isCassandra && { hasLinearizable: false }),
  };
  if (rate !== undefined && !peak) return { plan, peakPerS: null };
  const generator = startGenerator(build, token);
  const measure = async (): Promise<{ readonly perSecond: number }> => {
    await generator.prepare({ ...plan, ratePerS: 1, durationMs: 0, userPrefix: `peak-${Date.now().toString(36)}-` });
    await generator.peak({ inFlight: PEAK_IN_FLIGHT, durationMs: PEAK_MS / 2 }); // Warm-up.
    return generator.peak({ inFlight: PEAK_IN_FLIGHT, durationMs: PEAK_MS });
  };
  const { perSecond } = await inPhase(output, 'measuring the peak', unlessAborted(measure(), signal).finally(generator.end));
  const ratePerS = rate ?? Math.max(MIN_RATE_PER_S, Math.round(SHARE_OF_PEAK * perSecond));
  output.print(
    `peak: ${Math.round(perSecond)} operations per second with ${generators * PEAK_IN_FLIGHT} in flight; the drill sends ${ratePerS} per second`,
  );
  return { plan: { ...plan, ratePerS }, peakPerS: perSecond };
}

/** Returns the paths in a gateway's OpenAPI description. */
async function pathsOf(gateway: string): Promise<string[]> {
  try {
    return Object.keys(((await (await fetch(`${gateway}/docs/json`)).json()) as { paths?: object }).paths ?? {});
  } catch (error) {
    const { message, cause } = error as Error & { cause?: NodeJS.ErrnoException };
    throw new CommandError(`cannot read the API description at ${gateway}/docs/json: ${cause?.code ?? message}`);
  }
}
