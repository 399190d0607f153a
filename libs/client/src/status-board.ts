/** Builds the client's status (status.ts) from its calls and streams, and notifies the listeners. */
import {
  type Attempt,
  type Cancel,
  type ClientClock,
  gatewayOrder,
  type GatewayRecord,
  type HttpResult,
  newGateway,
  type Verdict,
} from './core/index.js';
import type { Activity, ClientStatus, StatusListener } from './status.js';

export interface StatusBoard {
  readonly gateways: readonly GatewayRecord[];
  /** Returns the gateway indexes in the order in which to try them now. */
  order(): number[];
  /** Returns a reporter for the attempts of one request, such as `GET /v1/films`. */
  begin(request: string): AttemptReporter;
  /** Records that no gateway could serve a call. */
  failed(): void;
  /** The state of each list that has been followed, by path. */
  readonly followed: ReadonlyMap<string, ClientStatus['following']>;
  following(path: string, state: ClientStatus['following']): void;
  /** Calls `listener` with the index of a gateway that failed a request that another gateway then served. */
  onFailure(listener: (gateway: number) => void): Cancel;
  status(): ClientStatus;
  listen(listener: StatusListener): Cancel;
}

/** @param number 1 for the first attempt */
export type AttemptReporter = (
  type: Activity['type'],
  number: number,
  attempt: Pick<Attempt, 'gateway' | 'sentMs'>,
  result?: HttpResult,
  verdict?: Verdict,
) => void;

interface SeenGateway {
  zone: string | null;
  tookMs: number | null;
}

/**
 * @param regionOf the region of each gateway's URL, the preferred region first
 * @param draw a random number in [0, 1) that selects the preferred gateway of each region, which spreads clients across them
 */
export function openStatusBoard(regionOf: ReadonlyMap<string, string | null>, clock: ClientClock, draw: number): StatusBoard {
  const urls = [...regionOf.keys()];
  const names = [...regionOf.values()];
  const regions = [...new Set(names)].map((name) => [...names.keys()].filter((index) => names[index] === name));
  const gateways = urls.map(newGateway);
  const seen = urls.map((): SeenGateway => ({ zone: null, tookMs: null }));
  // A multiple of every region's size, so that clients spread evenly in each.
  const home = Math.floor(regions.reduce((range, own) => range * own.length, draw));
  const listeners = new Set<StatusListener>();
  const failureListeners = new Set<(gateway: number) => void>();
  let state: ClientStatus['state'] = 'starting';
  let followingState: ClientStatus['following'] = 'off';
  const followed = new Map<string, ClientStatus['following']>();
  let calls = 0;

  const order = (): number[] => gatewayOrder(gateways, home, clock.monotonicMs(), regions);
  const status = (): ClientStatus => {
    const [next] = order() as [number];
    return {
      state,
      gateway: urls[next]!,
      region: names[next] as string | null,
      zone: seen[next]!.zone,
      gateways: urls.map((url, index) => {
        const isAvoided = gateways[index]!.avoidedUntilMs > clock.monotonicMs();
        return {
          url,
          region: names[index] as string | null,
          ...seen[index]!,
          state: isAvoided ? 'avoided' : seen[index]!.tookMs === null ? 'unknown' : 'well',
        };
      }),
      following: followingState,
    };
  };
  const tell = (activity: Activity | null): void => {
    if (!listeners.size) return;
    const now = status();
    listeners.forEach((listener) => callSafely(clock, () => listener(now, activity)));
  };

  return {
    gateways,
    order,
    status,
    begin(request) {
      const call = ++calls;
      const failed = new Set<number>();
      return (type, number, { gateway, sentMs }, result, verdict) => {
        const answer = result && result.kind === 'answer' ? result : null;
        const headers = answer ? answer.headers : {};
        const [, zone = null, node = null] = /zone=([^;]+)(?:.*node=([^;]+))?/.exec(headers['served-by'] || '') || [];
        const tookMs = Math.round(clock.monotonicMs() - sentMs);
        if (/^(answered|refused|following)$/.test(type)) state = 'online';
        if (zone) seen[gateway] = { zone, tookMs };
        tell({
          type,
          request,
          call,
          attempt: number,
          gateway: urls[gateway]!,
          zone,
          node,
          tookMs,
          status: answer && answer.status,
          code: verdict ? verdict.code : null,
          consistency: headers['consistency-achieved'] || null,
        });
        if (type === 'failed' || type === 'late') failed.add(gateway);
        if (type !== 'answered') return;
        failed.delete(gateway);
        failed.forEach((each) => failureListeners.forEach((listener) => listener(each)));
      };
    },
    failed() {
      if (state === 'offline') return;
      state = 'offline';
      tell(null);
    },
    followed,
    following(path, own) {
      const states = [...followed.set(path, own).values()];
      const now = (['connecting', 'polling', 'live'] as const).find((each) => states.includes(each)) || 'off';
      if (now === followingState) return;
      followingState = now;
      tell(null);
    },
    onFailure(listener) {
      failureListeners.add(listener);
      return () => void failureListeners.delete(listener);
    },
    listen(listener) {
      listeners.add(listener);
      callSafely(clock, () => listener(status(), null));
      return () => void listeners.delete(listener);
    },
  };
}

/** Runs a caller's listener. An exception is rethrown asynchronously, so that it cannot disrupt the client. */
export function callSafely(clock: ClientClock, run: () => void): void {
  try {
    run();
  } catch (error) {
    clock.after(0, () => {
      throw error;
    });
  }
}
