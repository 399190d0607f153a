/**
 * Reads the OpenTelemetry environment variables. Unlike an invalid Triptych variable, an invalid value here never stops a
 * process: the specification requires it to be logged and ignored. The exporter itself reads the headers, timeout, compression
 * and certificates.
 *
 * Source: OpenTelemetry specification, "Environment Variable Specification" and "OpenTelemetry Protocol Exporter".
 */
import type { Environment } from '@app/environment';

const SAMPLERS = ['always_on', 'always_off', 'traceidratio'] as const;
const PROTOCOLS = ['http/json', 'http/protobuf'] as const;
const EXPORTERS = ['otlp', 'console', 'none'];
/**
 * Exporters that the specification names but Triptych lacks. Falling back to OTLP would send traces to a destination that the
 * operator did not choose.
 */
const UNSUPPORTED_EXPORTERS = ['zipkin', 'jaeger', 'logging', 'otlp/stdout'];
const DEFAULT_URL = 'http://localhost:4318/v1/traces';

export interface TracingSettings {
  /** Null if spans only go to the log. */
  readonly otlp: { readonly url: string; readonly protocol: (typeof PROTOCOLS)[number] } | null;
  readonly logsSpans: boolean;
  /**
   * `ratio` is the fraction of traces to record, 0 to 1. If `isParentBased`, it applies only when the caller made no sampling
   * decision.
   */
  readonly sampler: { readonly ratio: number; readonly isParentBased: boolean };
  /** These attributes override those of the process. */
  readonly resource: Readonly<Record<string, string>>;
  /** SDK options. Undefined selects the SDK's default. */
  readonly batch: Readonly<
    Record<'scheduledDelayMillis' | 'exportTimeoutMillis' | 'maxQueueSize' | 'maxExportBatchSize', number | undefined>
  >;
  readonly spanLimits: Readonly<Record<'attributeCountLimit' | 'attributeValueLengthLimit', number | undefined>>;
}

type Warn = (message: string) => void;

/**
 * Returns null if tracing is off.
 * @param warn receives one message for each value that is ignored
 */
export function tracingSettingsOf(environment: Environment, warn: Warn): TracingSettings | null {
  const variables = new Variables(environment, warn);
  if (variables.choice('OTEL_SDK_DISABLED', ['true', 'false']) === 'true') return null;
  const exporters = exportersOf(variables);
  if (exporters?.includes('none')) return null;
  const otlp = (exporters?.includes('otlp') ?? true) ? otlpOf(variables, exporters !== null) : null;
  const logsSpans = exporters?.includes('console') ?? false;
  if (otlp === null && !logsSpans) return null;
  const propagators = variables.list('OTEL_PROPAGATORS').filter((name) => name !== 'tracecontext' && name !== 'baggage');
  if (propagators.length > 0) warn(`OTEL_PROPAGATORS: ${propagators.join(', ')} is not supported; tracecontext is always used`);
  const limit = (name: string): number | undefined =>
    variables.integer(`OTEL_SPAN_${name}`, 0) ?? variables.integer(`OTEL_${name}`, 0);
  return {
    otlp,
    logsSpans,
    sampler: samplerOf(variables),
    resource: resourceOf(variables),
    batch: {
      scheduledDelayMillis: variables.integer('OTEL_BSP_SCHEDULE_DELAY', 0),
      exportTimeoutMillis: noLimitIfZero(variables.integer('OTEL_BSP_EXPORT_TIMEOUT', 0)),
      maxQueueSize: variables.integer('OTEL_BSP_MAX_QUEUE_SIZE', 1),
      maxExportBatchSize: variables.integer('OTEL_BSP_MAX_EXPORT_BATCH_SIZE', 1),
    },
    spanLimits: {
      attributeCountLimit: limit('ATTRIBUTE_COUNT_LIMIT'),
      attributeValueLengthLimit: limit('ATTRIBUTE_VALUE_LENGTH_LIMIT'),
    },
  };
}

const INTEGER_MAX = 2 ** 31 - 1;
const noLimitIfZero = (timeoutMs: number | undefined): number | undefined => (timeoutMs === 0 ? INTEGER_MAX : timeoutMs);

/** Returns null if the variable names no known exporter. */
function exportersOf(variables: Variables): string[] | null {
  const names = variables.list('OTEL_TRACES_EXPORTER');
  for (const name of names.filter((each) => !EXPORTERS.includes(each))) {
    variables.warn(`OTEL_TRACES_EXPORTER: ${JSON.stringify(name)} is not supported; expected ${EXPORTERS.join(', ')}`);
  }
  return names.some((name) => EXPORTERS.includes(name) || UNSUPPORTED_EXPORTERS.includes(name)) ? names : null;
}

/** @param isChosen whether OTEL_TRACES_EXPORTER selects OTLP explicitly, in which case the endpoint is optional */
function otlpOf(variables: Variables, isChosen: boolean): TracingSettings['otlp'] {
  const endpoint = ['OTEL_EXPORTER_OTLP_TRACES_ENDPOINT', 'OTEL_EXPORTER_OTLP_ENDPOINT'].find(
    (name) => variables.text(name) !== undefined,
  );
  if (endpoint === undefined && !isChosen) return null;
  let protocol: (typeof PROTOCOLS)[number] | undefined;
  for (const name of ['OTEL_EXPORTER_OTLP_TRACES_PROTOCOL', 'OTEL_EXPORTER_OTLP_PROTOCOL']) {
    if (protocol === undefined && variables.text(name)?.toLowerCase() === 'grpc') {
      variables.warn(
        `${name} is "grpc", which is not supported, so no traces are sent: use http/protobuf and the collector's HTTP port`,
      );
      return null;
    }
    protocol ??= variables.choice(name, PROTOCOLS);
  }
  const url = URL.parse(endpoint === undefined ? DEFAULT_URL : variables.text(endpoint)!);
  if (url === null || !/^https?:$/.test(url.protocol)) {
    // Omit the value, which may contain a password.
    variables.warn(`${endpoint} is not an http or https URL, so no traces are sent`);
    return null;
  }
  if (endpoint === 'OTEL_EXPORTER_OTLP_ENDPOINT') url.pathname = url.pathname.replace(/\/?$/, '/v1/traces');
  // The specification prefers protobuf, but allows keeping the default of earlier releases.
  return { url: url.href, protocol: protocol ?? 'http/json' };
}

function samplerOf(variables: Variables): TracingSettings['sampler'] {
  const names = [...SAMPLERS, ...SAMPLERS.map((name) => `parentbased_${name}`)];
  // Without an argument, this matches the specification's default. With an argument, it matches earlier releases.
  const name = variables.choice('OTEL_TRACES_SAMPLER', names) ?? 'parentbased_traceidratio';
  const isParentBased = name.startsWith('parentbased_');
  if (!name.endsWith('traceidratio')) return { isParentBased, ratio: name.endsWith('always_on') ? 1 : 0 };
  const asRatio = (text: string): number | undefined => (Number(text) >= 0 && Number(text) <= 1 ? Number(text) : undefined);
  return { isParentBased, ratio: variables.read('OTEL_TRACES_SAMPLER_ARG', 'a number from 0 to 1', asRatio) ?? 1 };
}

function resourceOf(variables: Variables): TracingSettings['resource'] {
  const attributes = variables.read('OTEL_RESOURCE_ATTRIBUTES', 'comma-separated, percent-encoded key=value pairs', attributesIn);
  const name = variables.text('OTEL_SERVICE_NAME');
  return { ...attributes, ...(name !== undefined && { 'service.name': name }) };
}

/** One malformed pair invalidates all of them. */
function attributesIn(text: string): Record<string, string> | undefined {
  const pairs = text
    .split(',')
    .filter((pair) => pair.trim() !== '')
    .map((pair) => /^\s*([^=\s][^=]*)=(.*)$/s.exec(pair)?.slice(1));
  if (!pairs.every((pair) => pair !== undefined)) return undefined;
  try {
    return Object.fromEntries(pairs.map((pair) => pair.map((part) => decodeURIComponent(part.trim()))));
  } catch {
    return undefined;
  }
}

/** Each method returns undefined for a variable that is unset, empty or invalid. Choices ignore letter case. */
class Variables {
  constructor(
    private readonly environment: Environment,
    readonly warn: Warn,
  ) {}

  text(name: string): string | undefined {
    return this.environment[name]?.trim() || undefined;
  }

  list(name: string): string[] {
    return (this.text(name) ?? '')
      .toLowerCase()
      .split(',')
      .map((each) => each.trim())
      .filter((each) => each !== '');
  }

  read<T>(name: string, expected: string, parse: (text: string) => T | undefined): T | undefined {
    const text = this.text(name);
    const value = text === undefined ? undefined : parse(text);
    if (text !== undefined && value === undefined)
      this.warn(`${name} is ${JSON.stringify(text)} and is ignored: expected ${expected}`);
    return value;
  }

  choice<T extends string>(name: string, choices: readonly T[]): T | undefined {
    return this.read(name, `one of ${choices.join(', ')}`, (text) => choices.find((choice) => choice === text.toLowerCase()));
  }

  integer(name: string, least: number): number | undefined {
    const isValid = (text: string): boolean => /^\d+$/.test(text) && Number(text) >= least && Number(text) <= INTEGER_MAX;
    return this.read(name, `a whole number from ${least} to ${INTEGER_MAX}`, (text) =>
      isValid(text) ? Number(text) : undefined,
    );
  }
}
