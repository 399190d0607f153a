/** Fits the load to a cluster: the operations that its gateways serve, and a rate that it can sustain. */
import { unlessAborted } from '@app/runtime';
import { CommandError } from '@app/terminal';
import { addTestUsers, listsToClear } from './clean-up.js';
import type { DrillOptions } from './drill-options.js';
import { type DrillPorts, inPhase } from './drill-ports.js';
import { startGenerator } from './generator-process.js';
import type { OwnRoutes } from './load/action.js';
import { type CheckedList, nameOf } from './load/checked-list.js';
import { DEFAULT_PATIENCE, type PatiencePolicy } from './load/device.js';
import type { LoadPlan } from './load/load-plan.js';
import { routesOf, withChecks } from './load/own-routes.js';
import type { DrillScript } from './script/drill-script.js';
import { withCounts } from './target/caches.js';
import { chooseList, schemaOfAdd, servesMoves } from './target/choose-list.js';
import { outputSchemaOf } from './target/output-schemas.js';
import { type Api, catalogOf, type Description, descriptionOf, envelopeOf, get } from './target/rest-api.js';
import { otherBodiesOf } from './target/sample-value.js';
import { newUserPrefix } from './target/test-users.js';
import { isProduction, type TestedCluster } from './target/tested-cluster.js';

const SHARE_OF_PEAK = 0.3;
const PEAK_MS = 4_000;
const PEAK_IN_FLIGHT = 32;
const MIN_RATE_PER_S = 20;
const WATCHERS_PER_ZONE = 8;
/** The rate is fixed, because measuring the peak would affect real users. The patience is the device client's for writes. */
export const PRODUCTION_DEFAULTS = { rate: 100, patience: 1_000 };
/** A request with a token from another region may wait half a second for that region. */
const REGION_PATIENCE_MS = 1_000;
const ATTEMPTS_LEAST = 5;
const RECOVERY_S = 30;

export interface Load {
  readonly plan: Omit<LoadPlan, 'durationMs' | 'userPrefix' | 'steps'>;
  /** Null if the rate was given, so that the peak was not measured. */
  readonly peakPerS: number | null;
}

export async function planLoad(
  tested: TestedCluster,
  { seed, users, skew, listSize, mix, arrivals, peak, generators, ...given }: DrillOptions,
  ports: DrillPorts,
): Promise<Load> {
  const { gateways, zones, regions, access, isCassandra, isBalanced } = tested;
  const { build, output, signal } = ports;
  const { rate, patience } = {
    ...(regions && { patience: REGION_PATIENCE_MS }),
    ...(isProduction(tested) && PRODUCTION_DEFAULTS),
    ...given,
  };
  const description = await descriptionOf(tested);
  const routes = routesOf({ ...given, mix });
  const list = await chooseList(tested, description, { ...given, mix }, routes);
  if (list !== undefined) output.print(`the drill checks the ${list.kind} ${list.name}`);
  const paths = description && Object.keys(description.paths);
  const serves = (suffix: string): boolean | undefined => paths?.some((one) => one.endsWith(suffix));
  // An application's description has the film routes even if its credential denies them.
  const hasHome = list === undefined ? (serves('/home') ?? true) : mix.home > 0 && serves('/home') && (await servesHome(tested));
  const hasMoves = list === undefined || (mix.move > 0 && (await servesMoves(tested, list)));
  const hasEvents = serves(`/${nameOf(list)}/events`) ?? true;
  const omitted = [mix.home > 0 && !hasHome && 'home pages', mix.move > 0 && !hasMoves && 'moves'].filter((one) => one !== false);
  const missing = [...omitted, ...(hasEvents ? [] : ['events'])];
  if (missing.length > 0) output.print(`the load omits ${missing.join(' and ')}, which ${gateways[0]![0]} does not serve`);
  const asked = {
    mix: { ...mix, ...(!hasHome && { home: 0 }), ...(!hasMoves && { move: 0 }) },
    routes: withChecks(routes, list),
  };
  const operations = tested.usesCache ? withCounts(asked) : asked;
  const isValueGiven = given.value !== undefined || Object.values(routes).some(({ body }) => body === list?.body);
  const schema = list === undefined || isValueGiven ? undefined : schemaOfAdd(description, list.name);
  if (Object.values(asked.mix).every((weight) => weight === 0))
    throw new CommandError(`--mix has no operation that ${gateways[0]![0]} serves`);
  const plan = {
    seed,
    gateways,
    users,
    skew,
    listSize,
    list,
    ...(list && { otherBodies: otherBodiesOf(list.body, schema, description?.components?.schemas), isValueGiven }),
    mix: operations.mix,
    routes: await withOutputSchemas(tested, description, operations.routes ?? {}, list),
    otherLists:
      tested.kind === 'temporary' || Object.keys(operations.routes ?? {}).length === 0
        ? undefined
        : await listsToClear(tested, description, asked.routes),
    omitted,
    // Behind a load balancer, no client belongs to a zone.
    roamingShare: isBalanced ? 1 : 0.5,
    isBalanced,
    readBackShare: 0.3,
    patience: patience === undefined ? DEFAULT_PATIENCE : patienceOf(patience),
    watchersPerZone: hasEvents ? WATCHERS_PER_ZONE : 0,
    generators,
    process: arrivals,
    ratePerS: rate ?? 1,
    ...(regions && { regions: zones.map((zone) => zone.split('/')[0]!), hasLinearizable: false }),
    ...(isCassandra && { hasLinearizable: false }),
    ...(isProduction(tested) && { films: await catalogOf(tested), setUpPerS: setUpRateOf(given) }),
  };
  if (rate !== undefined && !peak) return { plan, peakPerS: null };
  const generator = startGenerator(build, access);
  const measure = async (): Promise<{ readonly perSecond: number }> => {
    await generator.prepare({ ...plan, ratePerS: 1, durationMs: 0, userPrefix: addTestUsers(tested, plan, ports) });
    await generator.peak({ inFlight: PEAK_IN_FLIGHT, durationMs: PEAK_MS / 2 }); // Warm-up.
    return generator.peak({ inFlight: PEAK_IN_FLIGHT, durationMs: PEAK_MS });
  };
  const { perSecond } = await inPhase(output, 'measuring the peak', unlessAborted(measure(), signal).finally(generator.end));
  const ratePerS = given.rate ?? Math.max(MIN_RATE_PER_S, Math.round(SHARE_OF_PEAK * perSecond));
  output.print(
    `peak: ${Math.round(perSecond)} operations per second with ${generators * PEAK_IN_FLIGHT} in flight; the drill sends ${ratePerS} per second`,
  );
  return { plan: { ...plan, ratePerS }, peakPerS: perSecond };
}

async function servesHome(api: Api): Promise<boolean> {
  return (await get(api, `/v1/users/${newUserPrefix()}0/home`)).status === 200;
}

async function withOutputSchemas(
  api: Api,
  description: Description | null,
  routes: OwnRoutes,
  list: CheckedList,
): Promise<OwnRoutes> {
  if (description === null || Object.keys(routes).length === 0) return routes;
  const conventions = { prefix: new URL(api.gateways[0]![0]!).pathname, envelope: await envelopeOf(api, list) };
  return Object.fromEntries(
    Object.entries(routes).map(([name, route]) => [name, { ...route, output: outputSchemaOf(route, description, conventions) }]),
  );
}

/** Returns the requests per second at which the lists of a production deployment are filled, read back and cleared. */
export const setUpRateOf = ({ rate = 0 }: Pick<DrillOptions, 'rate'>): number => Math.max(rate, PRODUCTION_DEFAULTS.rate);

const patienceOf = (patienceMs: number): PatiencePolicy => ({
  ...DEFAULT_PATIENCE,
  patienceMs,
  giveUpMs: Math.max(DEFAULT_PATIENCE.giveUpMs, ATTEMPTS_LEAST * patienceMs),
});

/** Returns the time that the scripts need, including the requests that fill, read back (twice) and clear (twice) the lists. */
export function expectedDurationS(scripts: readonly Pick<DrillScript, 'durationS'>[], { plan }: Load): number {
  const setUpS = (plan.users * (plan.listSize + 2 * plan.gateways.length + 2)) / (plan.setUpPerS ?? Infinity);
  return scripts.reduce((sum, { durationS }) => sum + setUpS + durationS + RECOVERY_S, 0);
}
