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

/** Returns gateway indexes in rotation from `first`, with recently failed gateways last. */
export function gatewayOrder(gateways: readonly GatewayRecord[], first: number, nowMs: number): number[] {
  const turns = gateways.map((_, index) => (first + index) % gateways.length);
  const isAvoided = (index: number): boolean => gateways[index]!.avoidedUntilMs > nowMs;
  return [...turns.filter((index) => !isAvoided(index)), ...turns.filter(isAvoided)];
}

export function noteFailure(gateway: GatewayRecord, { avoidMs, avoidMaxMs }: AvoidPolicy, nowMs: number): void {
  gateway.avoidedUntilMs = nowMs + Math.min(avoidMaxMs, avoidMs * 2 ** gateway.failures++);
}

export function noteSuccess(gateway: GatewayRecord): void {
  Object.assign(gateway, newGateway());
}
