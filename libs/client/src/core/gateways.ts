/**
 * Tracks recent gateway failures. A client stays with one gateway while it is healthy, and moves to the next when it fails. It
 * returns after a delay that doubles with each consecutive failure.
 */
export interface GatewayRecord {
  failures: number;
  /** The gateway is tried last until this time. */
  avoidedUntilMs: number;
}

export interface AvoidPolicy {
  readonly avoidMs: number;
  readonly avoidMaxMs: number;
}

export const newGateway = (): GatewayRecord => ({ failures: 0, avoidedUntilMs: -Infinity });

/**
 * Returns gateway indexes in the order to try them, with recently failed gateways last. The regions alternate, two gateways at a
 * time: a failed zone causes no region failover, and an unreachable region costs two timeouts regardless of its size.
 * @param first where the rotation through each region's gateways begins
 * @param regions the gateway indexes of each region, the preferred region first
 */
export function gatewayOrder(
  gateways: readonly GatewayRecord[],
  first: number,
  nowMs: number,
  regions: readonly (readonly number[])[] = [gateways.map((_, index) => index)],
): number[] {
  const order: number[] = [];
  for (const isAvoided of [false, true]) {
    const queues = regions.map((own) =>
      own.map((_, at) => own[(first + at) % own.length]!).filter((each) => gateways[each]!.avoidedUntilMs > nowMs === isAvoided),
    );
    while (queues.some((queue) => queue.length > 0)) queues.forEach((queue) => order.push(...queue.splice(0, 2)));
  }
  return order;
}

export function noteFailure(gateway: GatewayRecord, { avoidMs, avoidMaxMs }: AvoidPolicy, nowMs: number): void {
  gateway.avoidedUntilMs = nowMs + Math.min(avoidMaxMs, avoidMs * 2 ** gateway.failures++);
}

export function noteSuccess(gateway: GatewayRecord): void {
  Object.assign(gateway, newGateway());
}
