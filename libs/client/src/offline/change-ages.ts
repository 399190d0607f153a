/**
 * Tells for how long a change has waited, so that a list with limits can date it. An age that is too high could discard the change, whereas
 * one that is too low only dates it later. Every doubt therefore lowers the age.
 *
 * The window that made a change measures its age on the monotonic clock, which may stop while the device sleeps. Any other window needs the
 * device's date, and trusts it only if it differs from the gateways' by as much as it did before the change.
 */
import type { ClientClock } from '../core/index.js';
import type { GatewayTimes } from '../gateway-times.js';
import type { Dating, Entry } from './conflict-rule.js';
import type { OfflinePorts } from './ports.js';

/** A smaller difference may come from the network's delay. */
const JUMP_MS = 5_000;
/** The fraction by which a clock may run too fast or too slow. */
const DRIFT = 1e-4;

export const isJump = (differenceMs: number, overMs = 0): boolean => !(Math.abs(differenceMs) <= JUMP_MS + overMs * DRIFT);

export class ChangeAges {
  /** How far the device's date was ahead of a gateway's when one last responded, in ms. */
  skewMs: number | undefined;
  /** Number of consecutive writes with an age that the network has rejected, although it let their checks through. */
  unansweredCount = 0;
  private gatewayMs: number | undefined;
  /** When this window queued each change, on the monotonic clock. */
  private readonly madeMs = new Map<string, number>();
  /** For each list, the latest time that a gateway may have given to a sent change, on the monotonic clock. */
  private readonly sentMs = new Map<string, number>();

  constructor(
    private readonly clock: ClientClock,
    private readonly times: GatewayTimes,
    private readonly offline: Pick<OfflinePorts, 'now'>,
  ) {}

  /** Call this after every response. */
  measureSkew(): void {
    const { lastMs } = this.times;
    if (lastMs !== this.gatewayMs) [this.gatewayMs, this.skewMs] = [lastMs, this.deviceMs() - lastMs!];
  }

  /** Records a new change. Returns what to store with it. */
  made(id: string, storedSkewMs: number | undefined): Dating | undefined {
    const { skewMs = storedSkewMs } = this;
    this.madeMs.set(id, this.clock.monotonicMs());
    return skewMs === undefined ? undefined : [this.deviceMs(), skewMs];
  }

  /** Call this when the queue is empty. */
  forget(): void {
    this.madeMs.clear();
    this.sentMs.clear();
    this.unansweredCount = 0;
  }

  /** Returns the changes since which this window has seen the device's date jump. Sleep can look the same. */
  jumped(changes: readonly Entry[]): Entry[] {
    const [nowMs, deviceMs] = [this.clock.monotonicMs(), this.deviceMs()];
    return changes.filter(({ id, dating }) => {
      const ageMs = dating ? nowMs - this.madeMs.get(id)! : NaN;
      return ageMs >= 0 && isJump(deviceMs - dating![0] - ageMs, ageMs);
    });
  }

  /** Returns the latest time at which the change may have been made, on the monotonic clock. It follows the changes that were sent. */
  timeOf(entry: Entry): number {
    const { id, list } = entry;
    const madeMs = this.madeMs.has(id) ? this.madeMs.get(id)! : this.clock.monotonicMs() - this.storedAge(entry);
    return this.sentMs.has(list) ? Math.max(madeMs, this.sentMs.get(list)! + 2) : madeMs;
  }

  /** A gateway subtracts an age from the time of arrival, so a slow request dates its change later by as much. */
  sent({ list }: Entry, timeMs: number, requestMs: number): void {
    this.sentMs.set(list, timeMs + requestMs);
  }

  private storedAge({ dating, onlineMs = 0 }: Entry): number {
    if (!dating) return 0;
    const ageMs = this.deviceMs() - dating[0];
    const gainMs = this.skewMs! - dating[1];
    // A device that loses its date while it is off can date a change before the last time that it was online.
    const earlyMs = Math.max(0, onlineMs - (dating[0] - dating[1]));
    return ageMs > 0 && !isJump(gainMs, ageMs) && !isJump(earlyMs) ? Math.max(0, ageMs - Math.max(0, gainMs)) : 0;
  }

  private deviceMs(): number {
    return Date.parse(this.offline.now());
  }
}
