/** Checks what a collector receives for a given set of OpenTelemetry variables. */
import { randomBytes } from 'node:crypto';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { SummarizedLog } from '@app/logging';
import { tracingSettingsOf } from '../tracing-variables.js';
import type { TraceParent, Tracing } from '@app/contracts';
import { systemClock } from '@app/time';
import { recordedLog } from '../../logging/testing/recorded-log.js';
import { TraceCollector } from '../../../../test/system/monitoring/trace-collector.js';
import { startTracing } from './start-tracing.js';

const TRACE = '4bf92f3577b34da6a3ce929d0e0e4736';
const CALLER = '00f067aa0ba902b7';
const ENDED = { name: 'store.commit', isFailed: false, attributes: { 'triptych.outcome': 'answered' } };

let collector: TraceCollector;
let lines: Record<string, unknown>[];
beforeEach(async () => void (collector = await TraceCollector.listen()));
afterEach(() => {
  collector.close();
  vi.unstubAllEnvs();
});

/** @param variables without the prefix OTEL_ */
function start(variables: Record<string, string> = {}): Tracing | null {
  const all = Object.entries({ EXPORTER_OTLP_ENDPOINT: collector.url, ...variables }).map(
    ([name, value]) => [`OTEL_${name}`, value] as const,
  );
  for (const [name, value] of all) vi.stubEnv(name, value);
  const { log } = ({ lines } = recordedLog());
  const settings = tracingSettingsOf(Object.fromEntries(all), (message) => log.warn(message));
  const logs = { log, problems: new SummarizedLog(log, systemClock) };
  return settings && startTracing({ role: 'store', node: 'a1', zone: 'zone-a', release: '0.1.0' }, settings, logs);
}

async function exportOne(variables: Record<string, string> = {}): Promise<void> {
  const tracing = start(variables)!;
  tracing.begin({ traceId: TRACE })!.end(ENDED);
  await tracing.stop();
}

it('records a request under its own id, and a call as a child of its caller', async () => {
  const { begin, stop } = start()!;
  const request = begin({ traceId: TRACE })!;
  begin({ traceId: TRACE, span: request.id })!.end(ENDED);
  request.end({ ...ENDED, name: 'PUT', isFailed: true });
  await stop();
  expect(collector.spans).toMatchObject([
    { name: 'store.commit', traceId: TRACE, parent: request.id, isFailed: false },
    { name: 'PUT', traceId: TRACE, spanId: request.id, parent: undefined, isFailed: true },
  ]);
  const resource = { 'service.name': 'triptych-store', 'service.instance.id': 'a1', 'cloud.availability_zone': 'zone-a' };
  expect([collector.spans[0]!.resource, collector.requests[0]!.url, lines]).toMatchObject([resource, '/v1/traces', []]);
});

it.each<[Record<string, string>, warning?: RegExp]>([
  [{ SDK_DISABLED: 'TRUE' }],
  [{ TRACES_EXPORTER: 'None' }],
  [{ EXPORTER_OTLP_ENDPOINT: '' }],
  [{ TRACES_EXPORTER: 'zipkin' }, /"zipkin" is not supported/],
  [{ EXPORTER_OTLP_PROTOCOL: 'grpc' }, /^OTEL_EXPORTER_OTLP_PROTOCOL is "grpc", which is not supported/],
  [
    { EXPORTER_OTLP_PROTOCOL: 'http/json', EXPORTER_OTLP_TRACES_PROTOCOL: 'grpc' },
    /^OTEL_EXPORTER_OTLP_TRACES_PROTOCOL is "grpc"/,
  ],
  [{ EXPORTER_OTLP_ENDPOINT: 'collector:4318' }, /not an http or https URL/],
])('is off with %j', (variables, warning?) => {
  expect(start(variables)).toBeNull();
  expect(lines).toMatchObject(warning === undefined ? [] : [{ level: 'warn', msg: expect.stringMatching(warning) }]);
});

it.each([
  ['SDK_DISABLED', '1'],
  ['TRACES_EXPORTER', 'otpl'],
  ['TRACES_SAMPLER', 'xray'],
  ['TRACES_SAMPLER_ARG', '50%'],
  ['TRACES_SAMPLER_ARG', '-1'],
  ['EXPORTER_OTLP_PROTOCOL', 'http'],
  ['EXPORTER_OTLP_TRACES_TIMEOUT', 'soon'],
  ['EXPORTER_OTLP_COMPRESSION', 'zip'],
  ['RESOURCE_ATTRIBUTES', 'team=films,oops'],
  ['RESOURCE_ATTRIBUTES', 'team=100%'],
  ['BSP_MAX_QUEUE_SIZE', '0'],
  ['PROPAGATORS', 'b3'],
])('logs and ignores OTEL_%s=%s', async (name, value) => {
  await exportOne({ [name]: value });
  expect(JSON.stringify(lines)).toContain(`OTEL_${name}`);
  expect(collector.spans.map(({ resource }) => resource['team'])).toEqual([undefined]);
});

describe('the sampler', () => {
  const PARENTS: TraceParent[] = [
    { traceId: TRACE },
    { traceId: TRACE, span: CALLER },
    { traceId: TRACE, span: CALLER, isSampled: false },
  ];

  it.each([
    ['', '', [true, true, false]],
    ['', '0', [false, true, false]],
    ['ALWAYS_ON', '0', [true, true, true]],
    ['always_off', '', [false, false, false]],
    ['traceidratio', '', [true, true, true]],
    ['traceidratio', '0', [false, false, false]],
    ['parentbased_always_on', '0', [true, true, false]],
    ['parentbased_always_off', '', [false, true, false]],
    ['parentbased_traceidratio', '0', [false, true, false]],
  ])('%j with the argument %j records a root, a sampled and an unsampled parent: %j', (name, argument, expected) => {
    const { begin } = start({ TRACES_SAMPLER: name, TRACES_SAMPLER_ARG: argument })!;
    expect(PARENTS.map((parent) => begin(parent) !== null)).toEqual(expected);
  });

  it('decides by the trace id, so that all processes agree', () => {
    const ids = Array.from({ length: 2_000 }, () => randomBytes(16).toString('hex'));
    const [here, there] = [0, 1].map(() => {
      const { begin } = start({ TRACES_SAMPLER: 'traceidratio', TRACES_SAMPLER_ARG: '0.25' })!;
      return ids.filter((traceId) => begin({ traceId }) !== null);
    });
    expect(here).toEqual(there);
    expect(Math.abs(here!.length - 500)).toBeLessThan(150);
  });
});

it('takes the resource from the variables, the service name first', async () => {
  const attributes = 'service.name=other, team=films%2C%20tv,cloud.availability_zone=eu-1a';
  await exportOne({ RESOURCE_ATTRIBUTES: attributes });
  await exportOne({ RESOURCE_ATTRIBUTES: attributes, SERVICE_NAME: 'lists' });
  const rest = { team: 'films, tv', 'cloud.availability_zone': 'eu-1a', 'service.instance.id': 'a1' };
  expect(collector.spans.map(({ resource }) => resource)).toMatchObject([
    { ...rest, 'service.name': 'other' },
    { ...rest, 'service.name': 'lists' },
  ]);
});

it('sends protobuf, and prefers the variables for traces', async () => {
  await exportOne({
    EXPORTER_OTLP_TRACES_ENDPOINT: `${collector.url}/own`,
    EXPORTER_OTLP_PROTOCOL: 'grpc',
    EXPORTER_OTLP_TRACES_PROTOCOL: 'http/protobuf',
    EXPORTER_OTLP_HEADERS: 'api-key=general',
    EXPORTER_OTLP_TRACES_HEADERS: 'api-key=traces',
  });
  expect(collector.requests).toMatchObject([
    { url: '/own', headers: { 'content-type': 'application/x-protobuf', 'api-key': 'traces' } },
  ]);
  expect([collector.requests[0]!.body.includes(Buffer.from(TRACE, 'hex')), lines]).toEqual([true, []]);
});

it('logs the status of a collector that rejects spans, summarized and without credentials', async () => {
  collector.status = 401;
  const variables = { EXPORTER_OTLP_ENDPOINT: `${collector.url}/otlp?key=hush`, EXPORTER_OTLP_HEADERS: 'api-key=hush' };
  const { begin, stop } = start({ ...variables, BSP_MAX_EXPORT_BATCH_SIZE: '1' })!;
  for (let i = 0; i < 5; i++) begin({ traceId: TRACE })!.end(ENDED);
  await vi.waitFor(() => expect(collector.requests).toHaveLength(5), 10_000);
  await stop();
  const line = { level: 'warn', reason: 'HTTP 401 Unauthorized', endpoint: `${collector.url}/otlp/v1/traces` };
  expect(lines).toMatchObject([
    { ...line, count: 1 },
    { ...line, count: 4 },
  ]);
  expect(JSON.stringify(lines)).not.toContain('hush');
});

it('writes spans to the log with the exporter `console`', async () => {
  await exportOne({ TRACES_EXPORTER: 'console' });
  expect([lines, collector.requests]).toMatchObject([[{ msg: 'span', traceId: TRACE, span: 'store.commit' }], []]);
});

it('drops the spans that exceed its queue while the collector has not responded', async () => {
  const { begin, stop } = start({ BSP_MAX_QUEUE_SIZE: '10', BSP_MAX_EXPORT_BATCH_SIZE: '10' })!;
  for (let i = 0; i < 100; i++) begin({ traceId: TRACE })!.end(ENDED);
  await vi.waitFor(() => expect(collector.requests).toHaveLength(2), 10_000);
  await stop();
  expect(collector.spans).toHaveLength(20);
});
