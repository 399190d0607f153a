/**
 * Delays readiness until the gateway has read the settings. Otherwise, the first requests after a restart would use the wrong
 * levels, limits and experiments. The delay has a timeout, so that unreadable settings never block an otherwise healthy gateway.
 */
import { TriptychError } from '@app/contracts';
import type { LiveSettings } from '@app/settings';
import type { Clock } from '@app/time';

const PATIENCE_MS = 5_000;

export class FirstSettings {
  #sinceMs: number | null = null;

  constructor(
    private readonly settings: Pick<LiveSettings, 'version'>,
    private readonly clock: Pick<Clock, 'monotonicMs'>,
  ) {}

  /**
   * Returns an error while the gateway should still wait for its settings, or null. Call this only when everything else is ready,
   * because the timeout starts with the first call.
   */
  unavailableReason(): TriptychError | null {
    if (this.settings.version !== null) return null;
    const nowMs = this.clock.monotonicMs();
    this.#sinceMs ??= nowMs;
    return nowMs - this.#sinceMs > PATIENCE_MS
      ? null
      : new TriptychError('GATEWAY_STARTING', 'this gateway is reading its settings');
  }
}
