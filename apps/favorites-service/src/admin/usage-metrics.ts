import type { MetricsText, Sample } from '@app/metrics';
import type { StoreUsage } from '@app/store';

export function usageMetrics(text: MetricsText, { calls, listBytes, ringShare, applications }: StoreUsage): void {
  const byCaller = (field: 'calls' | 'delayed' | 'rejected' | 'watches'): Sample[] =>
    calls.map((one) => [{ application: one.application ?? '', list: one.list }, one[field]]);
  const measured = listBytes === null ? [] : applications;
  text
    .counter('triptych_list_calls_total', 'Reads, writes and watches that this node was asked to coordinate.', byCaller('calls'))
    .counter('triptych_list_calls_delayed_total', 'Calls that had to wait for their turn.', byCaller('delayed'))
    .counter('triptych_list_calls_rejected_total', 'Calls that waited too long or exceeded a limit.', byCaller('rejected'))
    .gauge('triptych_list_watches', 'Open watches.', byCaller('watches'))
    .gauge(
      'triptych_list_bytes',
      "Size of the list's items on this node.",
      Object.entries(listBytes ?? {}).map(([list, bytes]) => [{ list }, bytes]),
    )
    .gauge(
      'triptych_application_bytes',
      'Size of the lists that the application may write, on this node.',
      measured.map(({ name, bytes }) => [{ application: name }, bytes]),
    )
    .gauge(
      'triptych_application_limit_bytes',
      "This node's part of the application's storage limit.",
      measured.flatMap(({ name, maxBytes }): Sample[] =>
        maxBytes === null ? [] : [[{ application: name }, maxBytes * ringShare]],
      ),
    );
}
