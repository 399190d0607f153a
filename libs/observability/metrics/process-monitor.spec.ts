import { TriptychError } from '@app/contracts';
import { SimClock } from '@app/time';
import type { WireReport } from '@app/wire';
import { describe, expect, it } from 'vitest';
import { ConnectionLog } from '@app/logging';
import { type Observation, ProcessMonitor, type ProcessProblem } from './process-monitor.js';
import { recordedLog } from '../logging/testing/recorded-log.js';

function scene() {
  const clock = new SimClock();
  const { log, lines } = recordedLog();
  const connections = new ConnectionLog(log, clock);
  const now = { reason: null as string | null, problems: [] as ProcessProblem[], observations: [] as Observation[] };
  const sources = { notReadyReason: () => now.reason, problems: () => now.problems, observations: () => now.observations };
  const monitor = new ProcessMonitor({ ...sources, connections }, log, clock);
  clock.advance(1);
  lines.length = 0;
  /** Returns the lines of the next five seconds. */
  const change = (next: Partial<typeof now>) => {
    Object.assign(now, next);
    clock.advance(5_000);
    return lines.splice(0);
  };
  return { clock, monitor, connections, lines, change };
}

describe('a process monitor', () => {
  it('logs each change of a state once, and not a normal state at first sight', () => {
    const { change } = scene();
    const peer = (state: string) => ({
      observations: [{ subject: 'b1', state, isNormal: state === 'up', level: 'info', message: state } as const],
    });
    const logged = ['up', 'down', 'down', 'up'].map((state) => change(peer(state)).map(({ msg }) => msg));
    expect(logged).toEqual([[], ['down'], [], ['up']]);
  });

  it('logs a new reason for not being ready, but not its progress', () => {
    const { change } = scene();
    const reasons = ['b1 is down', 'b2 is down', '900 slots are left', '12 slots are left', null];
    const logged = reasons.flatMap((reason) => change({ reason })).map(({ reason, msg }) => reason ?? msg);
    expect(logged).toEqual(['b1 is down', 'b2 is down', '900 slots are left', 'ready']);
  });

  it('logs a problem when it appears and when it is gone, and shows it in between', () => {
    const { change, monitor } = scene();
    const problem = { kind: 'stuck', detail: 'for 10 minutes' };
    expect(change({ problems: [problem] })).toEqual([{ level: 'error', msg: 'problem detected', ...problem }]);
    expect(monitor.status().problems).toEqual([problem]);
    expect(change({ problems: [{ ...problem, detail: 'for 11 minutes' }] })).toEqual([]);
    expect(change({ problems: [] })).toMatchObject([{ level: 'info', msg: 'problem resolved', kind: 'stuck' }]);
  });

  it('summarizes the growth of a count, and leaves no timer when it stops', () => {
    const { change, monitor, lines, clock } = scene();
    const dropped = (total: number) => ({
      observations: [{ subject: 'hints', total, level: 'warn', message: 'dropped' } as const],
    });
    expect([0, 3, 10, 400].flatMap((total) => change(dropped(total)))).toMatchObject([{ count: 3 }]);
    monitor.stop();
    expect([lines, clock.pending]).toMatchObject([[{ count: 397 }], 0]);
  });
});

describe('failed handshakes', () => {
  const error = new TriptychError('WIRE_HANDSHAKE_REFUSED', 'Another moon.', { reason: 'moon', ours: 'io', theirs: 'titan' });
  const from = (name: string, port: number): WireReport => {
    return { kind: 'peer-refused', error, isHandshakeFailure: true, peer: { name, role: 'store', remote: `127.0.0.1:${port}` } };
  };

  it('are logged once and shown with their reason, whatever it is, until they have stopped', () => {
    const { connections, monitor, lines, clock } = scene();
    for (let port = 1; port < 50; port++) connections.incoming(from('b1', port));
    const reason = 'Another moon. (reason: moon, ours: io, theirs: titan)';
    const failure = { direction: 'incoming', peer: 'b1', address: '127.0.0.1', reason };
    expect(lines).toEqual([{ level: 'warn', msg: 'handshake failed', count: 1, ...failure }]);
    expect(monitor.status()).toMatchObject({ handshakeFailures: [failure], problems: [{ kind: 'handshake' }] });
    clock.advance(10_000);
    expect(monitor.status()).toMatchObject({ handshakeFailures: [], problems: [] });
  });

  it('are over for an outgoing connection as soon as it opens', () => {
    const { connections } = scene();
    const target = { peer: 'b1', address: '127.0.0.1:1' };
    connections.outgoing({ kind: 'down', ...target, error, isHandshakeFailure: true });
    expect(connections.handshakeFailures()).toMatchObject([{ direction: 'outgoing', peer: 'b1' }]);
    connections.outgoing({ kind: 'up', ...target });
    expect(connections.handshakeFailures()).toEqual([]);
  });

  it('take bounded memory and lines, and show no control characters', () => {
    const { connections, lines } = scene();
    for (let number = 0; number < 5_000; number++) connections.incoming(from(`x\u001b[2J\n${number}`, 1));
    expect([connections.handshakeFailures().length, lines.length]).toEqual([100, 101]);
    expect(connections.handshakeFailures().at(-1)?.peer).toBe('x [2J 4999');
  });
});
