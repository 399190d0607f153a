/** Metrics of the shadow calls, which repeat requests on the store that is not serving. */
import type { MetricsText, Sample } from '@app/metrics';
import type { MigratingStore, ShadowCounts } from '@app/migration';

export type MigrationFigures = Pick<MigratingStore, 'plan'> & {
  readonly shadow: Readonly<Record<'reads' | 'writes', ShadowCounts>>;
};

export function migrationMetrics(text: MetricsText, { plan, shadow }: MigrationFigures): void {
  const kinds = [
    ['read', shadow.reads],
    ['write', shadow.writes],
  ] as const;
  text
    .gauge(
      'triptych_migration_serving_new',
      'Whether devices are served by the store that lists move to.',
      Number(plan.serving === 'new'),
    )
    .counter(
      'triptych_migration_shadow_calls_total',
      'Calls that were repeated at the other store. `skipped`: too many were under way.',
      kinds.flatMap(([kind, counts]) =>
        (['done', 'failed', 'skipped'] as const).map((outcome): Sample => [{ kind, outcome }, counts[outcome]]),
      ),
    )
    .counter(
      'triptych_migration_different_lists_total',
      'Repeated reads after which both stores still had different lists some seconds later.',
      shadow.reads.different,
    )
    .latencies(
      'triptych_migration_shadow_duration_seconds',
      'Duration of the repeated calls.',
      kinds.filter(([, { latencies }]) => latencies.count > 0).map(([kind, { latencies }]) => [{ kind }, latencies]),
    );
}
