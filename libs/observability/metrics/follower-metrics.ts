import type { FollowerLag } from '@app/contracts';
import type { MetricsText } from './metrics-text.js';

export function followerMetrics(text: MetricsText, lags: readonly FollowerLag[] = []): void {
  text.gauge(
    'triptych_follower_lag_seconds',
    'The follower has handled every change that is older than this.',
    lags.map(({ application, list, follower, lagMs }) => [{ application: application ?? '', list, follower }, lagMs / 1_000]),
  );
}
