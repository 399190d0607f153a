/**
 * Computes `Write-Expires`, with which a gateway rejects a write that arrives after the client has given up. The device's wall
 * clock is never used: if it were ahead, a write would not expire.
 */
import type { ClientClock, HttpAnswer } from './core/index.js';
import { parsed } from './outcome.js';

/** Clocks drift apart by up to 0.1 s in this time. */
const KNOWN_MS = 600_000;

export interface GatewayTimes {
  /** The Unix time in ms that a gateway reported last. */
  lastMs?: number;
  learn(gateway: number, response: HttpAnswer): void;
  /**
   * Returns the gateway's Unix time in ms after `timeoutMs`, or 0 if its time is unknown. A gateway rejects 0, and reports its
   * time. An earlier release ignores the header.
   */
  after(gateway: number, timeoutMs: number): number;
}

export function gatewayTimes(clock: ClientClock): GatewayTimes {
  const learned: ({ readonly timeMs: number; readonly atMs: number } | undefined)[] = [];
  return {
    learn(gateway, { status, headers, body }) {
      // A proxy may hide the header from a web page, so the rejection has the time in its body too.
      const timeMs = Number(headers['gateway-time'] || (status === 412 && Object(parsed(body)).gatewayTime));
      if (timeMs > 0 && timeMs < 1e15) learned[gateway] = { timeMs: (this.lastMs = timeMs), atMs: clock.monotonicMs() };
    },
    after(gateway, timeoutMs) {
      const known = learned[gateway];
      const ageMs = known ? clock.monotonicMs() - known.atMs : Infinity;
      return ageMs < KNOWN_MS ? Math.floor(known!.timeMs + ageMs + Math.min(timeoutMs, KNOWN_MS)) : 0;
    },
  };
}
