/** Bugs that let a write take effect after its client has given it up (docs/use/api.md, Abandoned writes). */
import type { Mutant } from './mutant.js';

const HANG_UP = 'libs/platform/http/hang-up.ts';
const GATEWAY = 'libs/nest/src/http/abandoned-writes.ts';
const GATEWAY_SPEC = 'libs/nest/src/http/abandoned-writes.spec.ts';
const PROXY = 'apps/round-robin/src/round-robin-server.ts';
const PROXY_SPEC = 'apps/round-robin/src/abandoned-writes.spec.ts';
const CLIENT_SPEC = 'libs/client/src/write-expiry.spec.ts';

export const ABANDONED_WRITE_MUTANTS: readonly Mutant[] = [
  {
    name: 'write-begins-before-hang-up-is-read',
    breaks: 'HTTP: a write does not begin if its client has closed the connection',
    file: HANG_UP,
    find: 'bytesRead === bytesBefore ||',
    replace: 'true ||',
    foundBy: GATEWAY_SPEC,
    test: 'behind it does not begin',
  },
  {
    name: 'pipelined-body-hides-hang-up',
    breaks: 'HTTP: a write does not begin if its client has closed the connection',
    file: HANG_UP,
    find: 'socket.isPaused()',
    replace: 'false',
    foundBy: GATEWAY_SPEC,
    test: 'if it is pipelined',
  },
  {
    name: 'late-write-begins-before-its-fin',
    breaks: 'HTTP: a write that may have been sent during a partition waits for its hang-up',
    file: 'libs/nest/src/http/partition-watch.ts',
    find: 'sinceMs < this.#endedMs',
    replace: 'false',
    foundBy: GATEWAY_SPEC,
    test: 'long after the partition',
  },
  {
    name: 'late-handshake-looks-new',
    breaks: 'HTTP: a write that may have been sent during a partition waits for its hang-up',
    file: 'libs/nest/src/http/partition-watch.ts',
    find: 'nowMs < this.#retransmittingUntilMs',
    replace: 'false',
    foundBy: GATEWAY_SPEC,
    test: 'if its connection is new',
  },
  {
    name: 'handler-writes-after-hang-up',
    breaks: 'HTTP: a handler that outlives its client does not write',
    file: 'libs/nest/src/request/request-scope.ts',
    find: 'this.terms.isAbandoned?.() === true',
    replace: 'false',
    foundBy: GATEWAY_SPEC,
    test: "in a team's guard",
  },
  {
    name: 'waiting-restarts-deadline',
    breaks: 'HTTP: the deadline of a write counts from its arrival',
    file: 'libs/nest/src/http/admission.ts',
    find: 'if (!exchange.isWrite) ',
    replace: '',
    foundBy: GATEWAY_SPEC,
    test: 'its deadline passed',
  },
  {
    name: 'proxy-forwards-abandoned-write',
    breaks: 'HTTP: the round robin does not forward a write whose client has gone',
    file: PROXY,
    find: 'else unlessHungUp(socket, () => done(null, piece));',
    replace: 'else done(null, piece);',
    foundBy: PROXY_SPEC,
  },
  {
    name: 'proxy-closes-without-reset',
    breaks: 'HTTP: the round robin resets a connection that it gives up',
    file: PROXY,
    find: 'socket.resetAndDestroy()',
    replace: 'socket.destroy()',
    foundBy: PROXY_SPEC,
  },
  {
    name: 'service-call-closed-without-reset',
    breaks: 'HTTP: an abandoned call to a service resets its connection',
    file: 'libs/services/src/transports/adapters/http-pool.ts',
    find: 'tcp.resetAndDestroy()',
    replace: 'tcp.destroy()',
    foundBy: 'libs/services/src/transports/over-http.spec.ts',
    test: 'resets its connection',
  },
  {
    name: 'expired-write-runs',
    breaks: 'HTTP: a write does not begin after Write-Expires',
    file: GATEWAY,
    find: 'done(this.#expiryError(exchange))',
    replace: 'done()',
    foundBy: GATEWAY_SPEC,
    test: 'Write-Expires',
  },
  {
    name: 'expiry-from-device-date',
    breaks: "HTTP: the client computes Write-Expires from the gateway's time",
    file: 'libs/client/src/gateway-times.ts',
    find: ') : 0;',
    replace: ') : Date.now() + timeoutMs;',
    foundBy: CLIENT_SPEC,
  },
];
