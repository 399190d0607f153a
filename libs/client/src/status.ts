/** A snapshot of the client's connection state, suitable for a status line or a diagnostics page. */
export interface ClientStatus {
  /** `starting`: no request has completed yet. `offline`: no gateway responded to the last request. */
  readonly state: 'starting' | 'online' | 'offline';
  /** URL of the gateway that the next request goes to. */
  readonly gateway: string;
  /** The region of that gateway. Null if the `gateways` option is a plain list. */
  readonly region: string | null;
  /** The zone of that gateway. Null until the gateway has responded. */
  readonly zone: string | null;
  /** In the same order as the `gateways` option, except that the preferred region comes first. */
  readonly gateways: readonly GatewayStatus[];
  /** `live`: changes are streamed. `polling`: the list is read every few seconds. `off`: no listener, or a hidden page. */
  readonly following: 'off' | 'connecting' | 'live' | 'polling';
}

/** The health and the last latency of one gateway, as this client sees them. */
export interface GatewayStatus {
  readonly url: string;
  readonly region: string | null;
  readonly zone: string | null;
  /** `avoided`: the gateway failed or was slow, and is temporarily tried last. */
  readonly state: 'unknown' | 'well' | 'avoided';
  /** Latency of the gateway's last response, in ms. */
  readonly tookMs: number | null;
}

/** Reports the progress or the result of one attempt of a request. */
export interface Activity {
  /**
   * - `answered`: the attempt succeeded.
   * - `refused`: the request was rejected, and every other gateway would reject it too.
   * - `failed`: the gateway failed or is unreachable, so another one is tried.
   * - `late`: the gateway has not responded yet, so another one is tried.
   * - `gave-up`: the deadline passed, or the caller aborted the call.
   * - `following`: the event stream is open.
   */
  readonly type: 'answered' | 'refused' | 'failed' | 'late' | 'gave-up' | 'following';
  /** For example `PUT /v1/users/ann/favorites/heat-1995`. */
  readonly request: string;
  /** Sequence number of the call, shared by all of its attempts. */
  readonly call: number;
  /** Attempt number, starting at 1. */
  readonly attempt: number;
  readonly gateway: string;
  /** Null if no gateway responded. */
  readonly zone: string | null;
  /** The store node that served the request, for example `b1`. */
  readonly node: string | null;
  readonly tookMs: number;
  readonly status: number | null;
  /** The error code, if any. */
  readonly code: string | null;
  /** The `Consistency-Achieved` header, for example `quorum; replicas=2/3; zones=zone-a,zone-b; ...`. */
  readonly consistency: string | null;
}

/**
 * The callback of `client.onStatus`, which is called immediately, and after every attempt and status change.
 * @param activity null in the initial call, and whenever only the status has changed
 */
export type StatusListener = (status: ClientStatus, activity: Activity | null) => void;
