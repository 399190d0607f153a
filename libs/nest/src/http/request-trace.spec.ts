import type { EndedSpan, TraceParent, Tracing } from '@app/contracts';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { testGateway, type TestGateway } from '../../../../apps/gateway/src/testing/test-gateway.js';

const TRACE = '4bf92f3577b34da6a3ce929d0e0e4736';
const CALLER = '00f067aa0ba902b7';

let begun: TraceParent[];
let ended: EndedSpan[];
let gateway: TestGateway;
let url: string;
const tracing: Tracing = {
  begin: (parent) => {
    begun.push(parent);
    return { id: 'aaaaaaaaaaaaaaaa', end: (what) => void ended.push(what) };
  },
  stop: () => Promise.resolve(),
};
beforeEach(async () => {
  [begun, ended] = [[], []];
  gateway = await testGateway({ tracing });
  url = await gateway.listen();
});
afterEach(() => gateway.close());

async function list(headers: Record<string, string> = {}): Promise<Headers> {
  const answer = await fetch(`${url}/v1/users/ann/favorites`, { headers });
  await answer.text();
  return answer.headers;
}

it('a request is a child of its caller, and is named after its route', async () => {
  await list({ traceparent: `00-${TRACE}-${CALLER}-01`, tracestate: 'ot=th:8' });
  expect(begun).toEqual([{ traceId: TRACE, span: CALLER, isSampled: true, state: 'ot=th:8' }]);
  const attributes = {
    'http.request.method': 'GET',
    'http.route': '/v1/users/:userId/favorites',
    'http.response.status_code': 200,
  };
  await vi.waitFor(
    () => expect(ended).toEqual([{ name: 'GET /v1/users/:userId/favorites', isFailed: false, attributes }]),
    30_000,
  );
});

it('an event stream that its client closes has not failed', async () => {
  await (await fetch(`${url}/v1/users/ann/favorites/events`)).body!.cancel();
  await vi.waitFor(() => expect(ended).toMatchObject([{ isFailed: false }]), 30_000);
});

it('a request without a caller begins a trace with its own id', async () => {
  const headers = await list();
  expect(begun).toEqual([{ traceId: headers.get('trace-id') }]);
});

it('the sampler decides about a request whose caller does not record', async () => {
  await list({ traceparent: `00-${TRACE}-${CALLER}-00` });
  expect(begun).toEqual([{ traceId: TRACE, span: CALLER, isSampled: false }]);
});

it('an invalid traceparent begins a new trace', async () => {
  const headers = await list({ traceparent: `00-${'0'.repeat(32)}-${CALLER}-00` });
  expect(begun).toEqual([{ traceId: headers.get('trace-id') }]);
});

it.each(['9f1c2b7e-51d4-4c0a-8e33-6a7b0c9d1e2f', 'mine', '0'.repeat(32)])(
  'a request with the X-Request-Id %s is traced into the store',
  async (id) => {
    const read = vi.spyOn(gateway.store, 'list');
    expect((await list({ 'x-request-id': id })).get('trace-id')).toBe(id);
    expect(begun).toEqual([{ traceId: expect.stringMatching(/^(?!0{32})[0-9a-f]{32}$/) }]);
    expect(read.mock.calls[0]![1]).toMatchObject({ traceId: begun[0]!.traceId, span: 'aaaaaaaaaaaaaaaa' });
    await vi.waitFor(() => expect(ended).toMatchObject([{ attributes: { 'triptych.request_id': id } }]), 30_000);
  },
);
