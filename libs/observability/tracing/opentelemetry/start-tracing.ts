/** OpenTelemetry tracing. A process loads this file only if tracing is enabled, so disabled tracing costs no time or memory. */
import {
  type Context,
  createTraceState,
  diag,
  DiagLogLevel,
  ROOT_CONTEXT,
  SpanKind,
  SpanStatusCode,
  trace,
  TraceFlags,
} from '@opentelemetry/api';
import { resourceFromAttributes } from '@opentelemetry/resources';
import {
  BatchSpanProcessor,
  ParentBasedSampler,
  RandomIdGenerator,
  SimpleSpanProcessor,
  TraceIdRatioBasedSampler,
  TracerProvider,
} from '@opentelemetry/sdk-trace';
import type { Span, TraceParent, Tracing } from '@app/contracts';
import type { TracedNames, TracingLogs } from '../tracing-ports.js';
import type { TracingSettings } from '../tracing-variables.js';
import { logExporter, otlpExporter } from './exporters.js';

const STOP_TIMEOUT_MS = 2_000;

export function startTracing(
  { role, node, zone, release }: TracedNames,
  settings: TracingSettings,
  { log, problems }: TracingLogs,
): Tracing {
  const { otlp, logsSpans, sampler, resource, batch, spanLimits } = settings;
  logDiagnostics(problems);
  const random = new RandomIdGenerator();
  const byRatio = new TraceIdRatioBasedSampler(sampler.ratio);
  /** Gives each trace the same id that its request has in logs and responses. */
  let nextTraceId = '';
  const provider = new TracerProvider({
    resource: resourceFromAttributes({
      'service.name': `triptych-${role}`,
      'service.instance.id': node,
      'cloud.availability_zone': zone,
      ...(release !== null && { 'service.version': release }),
      ...resource,
    }),
    sampler: sampler.isParentBased ? new ParentBasedSampler({ root: byRatio }) : byRatio,
    spanLimits,
    idGenerator: { generateTraceId: () => nextTraceId, generateSpanId: () => random.generateSpanId() },
    spanProcessors: [
      ...(otlp === null ? [] : [new BatchSpanProcessor({ ...batch, exporter: otlpExporter(otlp, problems) })]),
      ...(logsSpans ? [new SimpleSpanProcessor({ exporter: logExporter(log) })] : []),
    ],
  });
  const tracer = provider.getTracer('triptych');

  const begin = (parent: TraceParent, kind: 'server' | 'client' = 'server'): Span | null => {
    nextTraceId = parent.traceId;
    const span = tracer.startSpan('request', { kind: kind === 'client' ? SpanKind.CLIENT : SpanKind.SERVER }, contextOf(parent));
    if (!span.isRecording()) return null;
    return {
      id: span.spanContext().spanId,
      end({ name, isFailed, attributes }): void {
        span.updateName(name).setAttributes(attributes);
        if (isFailed) span.setStatus({ code: SpanStatusCode.ERROR });
        span.end();
      },
    };
  };
  const stop = async (): Promise<void> => {
    const timeout = new Promise<false>((resolve) => setTimeout(resolve, STOP_TIMEOUT_MS, false).unref());
    const isExported = await Promise.race([
      provider.shutdown().then(
        () => true,
        () => false,
      ),
      timeout,
    ]);
    if (!isExported) log.warn({ timeoutMs: STOP_TIMEOUT_MS }, 'the last spans could not be exported before shutdown');
    problems.flush();
  };
  return { begin, stop };
}

function contextOf({ traceId, span: spanId, isSampled = true, state }: TraceParent): Context {
  if (spanId === undefined) return ROOT_CONTEXT;
  const traceFlags = isSampled ? TraceFlags.SAMPLED : TraceFlags.NONE;
  const traceState = state === undefined ? undefined : createTraceState(state);
  return trace.setSpanContext(ROOT_CONTEXT, { traceId, spanId, traceFlags, traceState, isRemote: true });
}

/** Logs the SDK's diagnostics, which are its only way to report invalid variables, a full queue and rejected spans. */
function logDiagnostics(log: TracingLogs['problems']): void {
  const warn = (message: string, ...details: unknown[]): void => {
    const reason = [message, ...details.filter((detail) => typeof detail === 'string')].join(' ').slice(0, 500);
    log.record(message.replace(/\d+/g, ''), { level: 'warn', message: 'OpenTelemetry reports a problem', fields: { reason } });
  };
  const ignore = (): void => {};
  const logger = { error: warn, warn, info: ignore, debug: ignore, verbose: ignore };
  diag.setLogger(logger, { logLevel: DiagLogLevel.WARN, suppressOverrideMessage: true });
}
