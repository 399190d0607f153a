/** Metrics of shadow calls. During a migration, a shadow call repeats a request on the store that is not serving clients. */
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
    .gauge('triptych_migration_serving_new', 'Whether the migration target is serving clients.', Number(plan.serving === 'new'))
    .counter(
      'triptych_migration_shadow_calls_total',
      'Shadow calls to the store that is not serving. Calls are `skipped` if too many are in flight.',
      kinds.flatMap(([kind, counts]) =>
        (['done', 'failed', 'skipped'] as const).map((outcome): Sample => [{ kind, outcome }, counts[outcome]]),
      ),
    )
    .counter(
      'triptych_migration_different_lists_total',
      'Shadow reads that found a difference between the stores that persisted for several seconds.',
      shadow.reads.different,
    )
    .latencies(
      'triptych_migration_shadow_duration_seconds',
      'Duration of shadow calls.',
      kinds.filter(([, { latencies }]) => latencies.count > 0).map(([kind, { latencies }]) => [{ kind }, latencies]),
    );
}
