/** The metrics of TLS between processes. */
import type { TlsState } from '@app/wire';
import type { MetricsText } from './metrics-text.js';

/** @param tls null if it is off */
export function tlsMetrics(text: MetricsText, tls: TlsState | null): void {
  if (tls === null) return;
  text
    .gauge(
      'triptych_tls_certificate_expiry_timestamp_seconds',
      'When the certificate of this process expires, since 1970.',
      Date.parse(tls.validUntil) / 1_000,
    )
    .gauge(
      'triptych_tls_renewal_failed',
      'Whether renewed certificates are there but cannot be used.',
      Number(tls.failure !== null),
    )
    .gauge(
      'triptych_tls_unprotected_connections',
      'Open connections that TRIPTYCH_TLS=required would refuse.',
      tls.unprotectedConnections,
    );
}
