/** The metrics of replication between regions. A cluster without links has none of them. */
import type { MetricsText, Sample } from '@app/metrics';
import type { RegionLinkStatus, RegionsStatus } from '@app/store';

export function regionMetrics(text: MetricsText, { name: region, state, links }: RegionsStatus): void {
  if (links.length === 0) return;
  const each = (valueOf: (link: RegionLinkStatus) => number): Sample[] =>
    links.map((link) => [{ region, linked_region: link.name }, valueOf(link)]);
  text
    .gauge('triptych_region_serving', 'Whether the region serves clients. 0 while it is joining.', [
      [{ region }, Number(state === 'serving')],
    ])
    .gauge(
      'triptych_region_reachable',
      'Whether this node can reach the linked region.',
      each((link) => Number(link.reachable)),
    )
    .gauge(
      'triptych_region_watermark_timestamp_seconds',
      'This region has every write that the linked region acknowledged before this time. 0 if no such time is known. Use the maximum over its nodes.',
      each((link) => (link.watermarkMs ?? 0) / 1_000),
    )
    .gauge(
      'triptych_region_copy_ratio',
      'Progress towards the first watermark, from 0 to 1.',
      each((link) => link.progress),
    )
    .gauge(
      'triptych_region_shipping_delay_seconds',
      'Time until the linked region acknowledged the latest shipped write, or the age of the oldest queued write if that is greater.',
      each((link) => (link.delayMs ?? 0) / 1_000),
    )
    .gauge(
      'triptych_region_outbox_bytes',
      'Size of the writes that are waiting to be shipped.',
      each((link) => link.outboxBytes),
    )
    .counter(
      'triptych_region_shipped_writes_total',
      'Writes shipped to the linked region.',
      each((link) => link.shippedWrites),
    )
    .counter(
      'triptych_region_shipped_bytes_total',
      'Size of the shipped writes.',
      each((link) => link.shippedBytes),
    )
    .counter(
      'triptych_region_dropped_writes_total',
      'Writes that could not be shipped. The linked region pulls them instead.',
      each((link) => link.droppedWrites),
    )
    .counter(
      'triptych_region_pull_rounds_total',
      'Pull rounds with the linked region.',
      each((link) => link.rounds),
    )
    .counter(
      'triptych_region_incomplete_pull_rounds_total',
      'Pull rounds that could not advance the watermark.',
      each((link) => link.incompleteRounds),
    )
    .counter(
      'triptych_region_pulled_rows_total',
      'Rows pulled from the linked region.',
      each((link) => link.rowsPulled),
    )
    .counter(
      'triptych_region_pulled_bytes_total',
      'Size of the pulled rows and their listings.',
      each((link) => link.pulledBytes),
    );
}
