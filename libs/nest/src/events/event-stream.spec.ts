import { EventEmitter, once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { concat, NEVER, Observable, of, Subject } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { TextBudget } from '@app/list-store';
import { SeededRandom, SimClock, systemClock } from '@app/time';
import { Drain } from '../http/drain.js';
import { EventStream, type EventStreamPolicy, type Step } from './event-stream.js';
import { PIECE_BYTES } from './unsent-text.js';

const POLICY: EventStreamPolicy = {
  heartbeatMs: 15_000,
  bufferBytes: 100,
  stalledMs: 30_000,
  evictedAfterMs: 5_000,
  headDelayMs: 250,
  retryMs: [500, 1_500],
};

/** A response whose socket accepts as much as the test reads. */
class FakeResponse extends EventEmitter {
  writableLength = 0;
  text = '';
  isEnded = false;
  isDestroyed = false;
  reads = true;
  /** Timeout of the socket, ms; 0 for none. */
  timeoutMs = 0;
  hasHead = false;
  readonly req = { socket: new EventEmitter() };

  writeHead(): void {
    this.hasHead = true;
  }
  setTimeout(timeoutMs: number): void {
    this.timeoutMs = timeoutMs;
  }
  write(text: string | Buffer): boolean {
    this.text += text.toString();
    if (!this.reads) this.writableLength += text.length;
    return this.writableLength < 50;
  }
  read(): void {
    this.reads = true;
    this.writableLength = 0;
    this.emit('drain');
  }
  end(): void {
    this.isEnded = true;
    this.emit('close');
  }
  destroy(): void {
    this.isDestroyed = true;
    this.emit('close');
  }
}

class Scene {
  readonly clock = new SimClock();
  readonly drain = new Drain(this.clock);
  readonly memory = new TextBudget(1_000_000);
  readonly steps = new Subject<Step>();
  readonly refused: unknown[] = [];
  feeds = 0;
  openFeeds = 0;

  open(random = new SeededRandom(1)): FakeResponse {
    const response = new FakeResponse();
    const feed = () =>
      new Observable<Step>((subscriber) => {
        this.feeds++;
        this.openFeeds++;
        subscriber.add(() => this.openFeeds--);
        subscriber.add(this.steps.subscribe(subscriber));
      });
    new EventStream(
      response as unknown as ServerResponse,
      { clock: this.clock, random, drain: this.drain, memory: this.memory, feed },
      POLICY,
    )
      .start(() => ({}))
      .catch((error: unknown) => this.refused.push(error));
    return response;
  }
}

const step = (...films: string[]): Step => ({
  events: films.map((film) => ({ event: 'added', data: { film } })),
  id: `id-${films.at(-1)}`,
});

describe('an event stream', () => {
  it('writes events in standard format; only the last event of a step has an id to resume from', () => {
    const scene = new Scene();
    const response = scene.open();
    const added = (film: string): string => `event: added\ndata: {"film":"${film}"}\n\n`;
    scene.steps.next(step('a', 'b', 'c'));
    scene.steps.next(step('d'));
    scene.steps.next({ events: [{ event: 'list', data: [] }], id: null });
    expect(response.text.replace(/^retry: \d+\n\n/, '')).toBe(
      `id: 0\n${added('a')}${added('b')}id: id-c\n${added('c')}id: id-d\n${added('d')}id: 0\nevent: list\ndata: []\n\n`,
    );
  });

  it("unsubscribes while the device's buffer is full, and resumes after it has read", () => {
    const scene = new Scene();
    const response = scene.open();
    response.reads = false;
    for (let film = 0; film < 1_000; film++) scene.steps.next(step(`film-${film}`));
    expect(scene.openFeeds).toBe(0);
    expect(response.writableLength + scene.memory.heldBytes).toBeLessThan(POLICY.bufferBytes + 150);
    scene.clock.advance(29_000);
    expect(response.text).not.toContain('\n:');
    expect(response.timeoutMs).toBe(POLICY.stalledMs);
    response.read();
    expect([scene.feeds, scene.openFeeds, response.timeoutMs]).toEqual([2, 1, 0]);
  });

  it('writes a long list piece by piece, with its id last, and then the steps that came meanwhile, from the same feed', () => {
    const scene = new Scene();
    const response = scene.open();
    response.reads = false;
    const data = 'x'.repeat(10 * PIECE_BYTES);
    scene.steps.next({ events: [{ event: 'list', data }], id: 'whole' });
    scene.steps.next(step('a'));
    scene.clock.advance(POLICY.heartbeatMs);
    expect(response.writableLength).toBeLessThan(PIECE_BYTES + 100);
    expect(response.text).not.toContain('id:');
    response.read();
    expect(response.text.replace(/^retry: \d+\n\n/, '')).toBe(
      `event: list\ndata: "${data}"\nid: whole\n\nid: id-a\nevent: added\ndata: {"film":"a"}\n\n`,
    );
    // On Cassandra and for a list with limits, a new feed would start with the whole list again.
    expect([scene.feeds, scene.memory.heldBytes]).toEqual([1, 0]);
  });

  it('disconnects a device that reads nothing only when its memory is needed, and keeps one that reads slowly', () => {
    const scene = new Scene();
    const [stalled, slow] = [scene.open(), scene.open()];
    stalled.reads = slow.reads = false;
    scene.steps.next({ events: [{ event: 'list', data: 'x'.repeat(10 * PIECE_BYTES) }], id: 'whole' });
    scene.clock.advance(2 * POLICY.evictedAfterMs);
    expect(stalled.isDestroyed).toBe(false);
    scene.memory.claim().reserve(500_000).subscribe();
    for (let piece = 0; piece < 3; piece++) {
      slow.writableLength = 0;
      slow.emit('drain');
      scene.clock.advance(POLICY.evictedAfterMs - 1);
    }
    expect([stalled.isDestroyed, slow.isDestroyed]).toEqual([true, false]);
  });

  it('keeps a device that reads 100 kB a second over a real socket while another stream waits for memory', async () => {
    const [clock, memory, bytes] = [new SimClock(), new TextBudget(64e6), 12_000_000];
    memory.claim().hold(30_000_000);
    memory.claim().reserve(30_000_000).subscribe();
    const feed = (): Observable<Step> => of({ events: [{ event: 'list', data: 'x'.repeat(bytes) }], id: 'one' });
    const ports = { clock, random: new SeededRandom(1), drain: new Drain(clock), memory, feed };
    const server = createServer((_request, response) => void new EventStream(response, ports).start(() => ({})));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const device = connect((server.address() as AddressInfo).port, '127.0.0.1');
    device.write('GET / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n');
    let readBytes = 0;
    // The gateway's time passes only as the device reads, so a busy machine does not lower the rate.
    device.on('data', ({ length }) => {
      readBytes += length;
      clock.advance(length / 100);
      device.pause();
      setTimeout(() => device.resume(), 1);
    });
    await once(device, 'close');
    server.close();
    expect(readBytes).toBeGreaterThan(bytes);
  });

  it.each(['its connection closes', 'it is evicted'])('releases a pipelined response, which emits no `close`, when %s', (end) => {
    const scene = new Scene();
    const response = Object.assign(scene.open(), { reads: false, destroy() {} });
    scene.steps.next({ events: [{ event: 'list', data: 'x'.repeat(20 * PIECE_BYTES) }], id: 'whole' });
    if (end === 'it is evicted') scene.clock.advance(20_000);
    else response.req.socket.emit('close');
    const left = [scene.memory.heldBytes, scene.openFeeds, scene.clock.pending, response.req.socket.listenerCount('close')];
    expect(left).toEqual([0, 0, 0, 0]);
  });

  it('says that it is waiting until its first step, even if that step has no events', () => {
    const scene = new Scene();
    const response = scene.open();
    scene.clock.advance(POLICY.heartbeatMs);
    scene.steps.next({ events: [], id: 'nothing new' });
    scene.clock.advance(POLICY.heartbeatMs);
    expect(response.text.replace(/^retry: \d+\n\n/, '')).toBe(':waiting\n\n:waiting\n\n:\n\n:\n\n');
  });

  it('ends only after the rest of a list', () => {
    const scene = new Scene();
    const response = scene.open();
    response.reads = false;
    scene.steps.next({ events: [{ event: 'list', data: 'x'.repeat(3 * PIECE_BYTES) }], id: 'whole' });
    scene.steps.complete();
    expect(response.isEnded).toBe(false);
    response.read();
    expect([response.isEnded, response.text.endsWith('id: whole\n\n')]).toEqual([true, true]);
  });

  it.each([
    ['reads nothing is disconnected after the timeout', 0, 800, 'closed'],
    // Reading takes five seconds in total. The timeout allows for a one-second pause on a busy machine.
    ['reads slowly gets the whole list', 20, 3_000, 'all read'],
  ])('over a real socket, a device that %s', async (_, pauseMs, stalledMs, end) => {
    const bytes = 16_000_000;
    const feed = (): Observable<Step> => concat(of({ events: [{ event: 'list', data: 'x'.repeat(bytes) }], id: 'one' }), NEVER);
    const ports = {
      clock: systemClock,
      random: new SeededRandom(1),
      drain: new Drain(systemClock),
      memory: new TextBudget(64e6),
      feed,
    };
    const server = createServer(
      (_request, response) => void new EventStream(response, ports, { ...POLICY, stalledMs }).start(() => ({})),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const device = connect((server.address() as AddressInfo).port, '127.0.0.1');
    const closed = new Promise<string>((resolve) =>
      server.on('connection', (socket) => socket.on('close', () => resolve('closed'))),
    );
    const read = new Promise<string>((resolve) => {
      let left = bytes;
      if (pauseMs > 0) {
        device.on('data', (text) => {
          if ((left -= text.length) <= 0) resolve('all read');
          device.pause();
          setTimeout(() => device.resume(), pauseMs);
        });
      }
    });
    device.write('GET / HTTP/1.1\r\nHost: x\r\n\r\n');
    expect(await Promise.race([closed, read])).toBe(end);
    device.destroy();
    server.closeAllConnections();
    server.close();
  });

  it('sends headers with the first event or shortly after; an earlier failure rejects', () => {
    const scene = new Scene();
    const [one, two] = [scene.open(), scene.open()];
    expect([one.hasHead, two.hasHead]).toEqual([false, false]);
    scene.steps.next({ events: [], id: 'nothing new' });
    expect([one.hasHead, one.text]).toEqual([true, expect.stringMatching(/^retry: \d+\n\n$/)]);
    const late = scene.open();
    scene.clock.advance(249);
    expect(late.hasHead).toBe(false);
    scene.clock.advance(1);
    expect(late.hasHead).toBe(true);
  });

  it('rejects with the error if the feed fails before the headers, and leaves nothing behind', async () => {
    const scene = new Scene();
    const response = scene.open();
    const error = new Error('too many listen already');
    scene.steps.error(error);
    await Promise.resolve();
    await Promise.resolve();
    expect([scene.refused, response.hasHead, response.isEnded, scene.clock.pending]).toEqual([[error], false, false, 0]);
  });

  it('ends cleanly when its feed ends and when the gateway drains', () => {
    const [failed, drained] = [new Scene(), new Scene()];
    const one = failed.open();
    failed.clock.advance(POLICY.headDelayMs);
    failed.steps.error(new Error('whatever'));
    const two = drained.open();
    drained.drain.begin(createServer(), () => {});
    const late = drained.open();
    expect([one.isEnded, two.isEnded, late.isEnded]).toEqual([true, true, true]);
    expect([failed.openFeeds, drained.openFeeds, failed.clock.pending]).toEqual([0, 0, 0]);
  });

  it('gives devices different reconnect delays', () => {
    const scene = new Scene();
    const random = new SeededRandom(4);
    const open = Array.from({ length: 100 }, () => scene.open(random));
    scene.clock.advance(POLICY.headDelayMs);
    const pauses = open.map(({ text }) => Number(/^retry: (\d+)/.exec(text)![1]));
    expect(Math.min(...pauses)).toBeGreaterThanOrEqual(500);
    expect(Math.max(...pauses)).toBeLessThanOrEqual(1_500);
    expect(new Set(pauses).size).toBeGreaterThan(50);
  });

  it('leaves no feed, timer or listener behind after 10,000 devices that connect, stall, read and leave at random', () => {
    const scene = new Scene();
    const random = new SeededRandom(5);
    const open: FakeResponse[] = [];
    for (let device = 0; device < 10_000; device++) {
      const response = scene.open(random);
      response.reads = random.fraction() < 0.7;
      open.push(response);
      if (random.fraction() < 0.3) scene.steps.next(step('x'.repeat(random.below(200))));
      if (random.fraction() < 0.05) scene.clock.advance(random.below(20_000));
      if (random.fraction() < 0.2) random.pick(open).read();
      while (open.length > 60 || (open.length > 0 && random.fraction() < 0.45))
        open.splice(random.below(open.length), 1)[0]!.emit('close');
    }
    expect(scene.openFeeds).toBeGreaterThan(0);
    expect(scene.drain.listenerCount).toBeGreaterThan(0);
    for (const response of open) response.emit('close');
    expect(scene.memory.heldBytes).toBe(0);
    expect([scene.openFeeds, scene.clock.pending, scene.drain.listenerCount, scene.steps.observed]).toEqual([0, 0, 0, false]);
  });
});
