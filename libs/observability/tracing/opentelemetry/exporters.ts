/** Span exporters: one sends spans to a collector over OTLP, and the other writes them to the log. */
import { OTLPTraceExporter } from '@opentelemetry/exporter-trace-otlp-http';
import { OTLPExporterBase } from '@opentelemetry/otlp-exporter-base';
import { convertLegacyHttpOptions, createOtlpHttpExportDelegate } from '@opentelemetry/otlp-exporter-base/node-http';
import { ProtobufTraceSerializer, TraceExporterMetricsHelper } from '@opentelemetry/otlp-transformer';
import type { SpanExporter } from '@opentelemetry/sdk-trace';
import type { TracingLogs } from '../tracing-ports.js';
import type { TracingSettings } from '../tracing-variables.js';

/** `ExportResultCode.SUCCESS` of the SDK. */
const EXPORTED = { code: 0 };

/** Logs failures with their cause, and hides them from the SDK, which would log them again with a stack trace. */
export function otlpExporter(
  { url, protocol }: NonNullable<TracingSettings['otlp']>,
  log: TracingLogs['problems'],
): SpanExporter {
  const exporter = protocol === 'http/json' ? new OTLPTraceExporter({ url }) : protobufExporter(url);
  // Omit the credentials and the query string from the log.
  const endpoint = new URL(url).origin + new URL(url).pathname;
  return {
    export: (spans, done) =>
      exporter.export(spans, ({ error }) => {
        if (error !== undefined) {
          const { code } = error as { readonly code?: unknown };
          const reason = typeof code === 'number' ? `HTTP ${code} ${error.message}` : error.message || String(code);
          const fields = { endpoint, protocol, reason };
          log.record(
            `export ${String(code)}`,
            { level: 'warn', message: 'spans could not be exported and were dropped', fields },
            spans.length,
          );
        }
        done(EXPORTED);
      }),
    shutdown: () => exporter.shutdown(),
  };
}

/** Built from the JSON exporter's components with the protobuf serializer, so both exporters read the same variables. */
function protobufExporter(url: string): SpanExporter {
  const options = convertLegacyHttpOptions({ url }, 'TRACES', 'v1/traces', { 'Content-Type': 'application/x-protobuf' });
  const component = 'otlp_http_span_exporter';
  return new OTLPExporterBase(
    createOtlpHttpExportDelegate(options, ProtobufTraceSerializer, component, TraceExporterMetricsHelper, undefined),
  );
}

/** Replaces the SDK's console exporter, which does not write one JSON object per line. */
export function logExporter(log: TracingLogs['log']): SpanExporter {
  return {
    export(spans, done) {
      for (const span of spans) {
        const {
          name,
          attributes,
          parentSpanContext,
          duration: [seconds, nanoseconds],
        } = span;
        const { traceId, spanId } = span.spanContext();
        const durationMs = seconds * 1_000 + nanoseconds / 1e6;
        log.info({ traceId, spanId, parentSpanId: parentSpanContext?.spanId, span: name, durationMs, attributes }, 'span');
      }
      done(EXPORTED);
    },
    shutdown: () => Promise.resolve(),
  };
}
