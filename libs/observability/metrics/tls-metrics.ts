import type { TlsState } from '@app/wire';
import type { MetricsText } from './metrics-text.js';

/** Writes the metrics for TLS between processes. `tls` is null if TLS is off. */
export function tlsMetrics(text: MetricsText, tls: TlsState | null): void {
  if (tls === null) return;
  text
    .gauge(
      'triptych_tls_certificate_expiry_timestamp_seconds',
      'Expiry time of the process certificate, as Unix time.',
      Date.parse(tls.validUntil) / 1_000,
    )
    .gauge('triptych_tls_renewal_failed', '1 if the renewed certificate files could not be loaded.', Number(tls.failure !== null))
    .gauge(
      'triptych_tls_unprotected_connections',
      'Open connections that TRIPTYCH_TLS=required would reject.',
      tls.unprotectedConnections,
    );
}
