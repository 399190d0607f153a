/** Writes the metrics of the declared services. gateway-metrics.ts reports their circuits together with the other circuits. */
import type { MetricsText, Sample } from '@app/metrics';
import type { RegistryStatistics, ServiceStatistics } from '@app/services';

export function serviceMetrics(text: MetricsText, { services, extraLoad }: RegistryStatistics): void {
  const each = (valueOf: (statistics: ServiceStatistics) => number): Sample[] =>
    services.map((statistics) => [{ dependency: statistics.service }, valueOf(statistics)]);
  text
    .counter('triptych_service_calls_total', 'Calls that pages made to their services.', extraLoad.calls)
    .counter('triptych_service_retries_total', 'Service calls that were retried.', extraLoad.retries)
    .counter(
      'triptych_service_hedges_total',
      'Service calls that got a second attempt because the first was slow.',
      extraLoad.hedges,
    )
    .counter(
      'triptych_service_retries_refused_total',
      'Service calls that were not retried because the retry budget was exhausted.',
      extraLoad.refused,
    )
    .counter(
      'triptych_service_fallbacks_total',
      'Replies that came from the declared fallback of a service.',
      each(({ fallbacks }) => fallbacks),
    )
    .counter(
      'triptych_list_values_unreadable_total',
      'Values that were read as null because they did not fit the schema of their list.',
      each(({ unreadableValues = 0 }) => unreadableValues),
    )
    .gauge(
      'triptych_service_calls_in_flight',
      'Calls in flight to the service.',
      each(({ bulkhead }) => bulkhead.inFlight),
    )
    .counter(
      'triptych_service_calls_saturated_total',
      'Calls that were rejected because the service was at its concurrency limit.',
      each(({ bulkhead }) => bulkhead.refused),
    );
}
