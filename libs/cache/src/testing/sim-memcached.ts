/** memcached in virtual time, with faults. memcached.spec.ts checks that it replies like the real server. */
import { SeededRandom, SimClock } from '@app/time';
import type { ByteChannel, ChannelEvents } from '@app/wire';
import type { CacheConfiguration } from '../topology.js';
import { ZonedCache } from '../zoned-cache.js';

interface Item {
  value: string;
  flags: number;
  cas: number;
  expiresAtSeconds: number;
  isReserved: boolean;
}

export class SimMemcached {
  readonly items = new Map<string, Item>();
  /** The command lines that were executed. */
  readonly commands: string[] = [];
  /** The delay in each direction. Infinity loses the bytes. */
  delayMs = 0.5;
  isFull = false;
  /** Whether to reply like memcached 1.6.10 to 1.6.17: a miss has no flags, and two spaces follow the status of a delete. */
  isOldest = false;
  /** Alters the replies to a write. */
  distort = (replies: string): string => replies;
  #isUp = true;
  #cas = 0;
  readonly #connections = new Set<(error?: Error) => void>();

  constructor(private readonly clock: SimClock) {}

  /** Closes the connections and rejects new ones, but keeps the items. */
  disconnect(): void {
    this.#isUp = false;
    for (const close of this.#connections) close(new Error('reset'));
  }

  /** Closes the connections in an orderly way, as `idle_timeout` does. */
  hangUp(): void {
    for (const close of this.#connections) close();
  }

  kill(): void {
    this.disconnect();
    this.items.clear();
    this.#cas = 0;
  }

  start(): void {
    this.#isUp = true;
  }

  accept(events: ChannelEvents): ByteChannel {
    const { clock } = this;
    const close = (error?: Error): void => {
      if (this.#connections.delete(close)) clock.after(0, () => events.closed(error));
    };
    let lastMs = 0;
    const later = (task: () => void): void => {
      if (this.delayMs === Infinity) return;
      lastMs = Math.max(lastMs, clock.monotonicMs() + this.delayMs);
      clock.after(lastMs - clock.monotonicMs(), () => this.#connections.has(close) && task());
    };
    this.#connections.add(close);
    if (this.#isUp) later(() => events.opened());
    else close(new Error('reset'));
    const send = (bytes: Uint8Array): void =>
      later(() => {
        const replies = this.distort(this.execute(Buffer.from(bytes).toString('latin1')));
        later(() => events.received(Buffer.from(replies, 'latin1')));
      });
    return { send, unsentBytes: 0, end: close, destroy: close };
  }

  /** Executes whole commands, and returns their replies. */
  execute(text: string): string {
    let replies = '';
    for (let at = 0; at < text.length;) {
      const line = text.slice(at, text.indexOf('\r\n', at));
      const [verb, key = '', ...flags] = line.split(' ');
      at += line.length + 2;
      const value = verb === 'ms' ? text.slice(at, at + Number(flags.shift())) : '';
      if (verb === 'ms') at += value.length + 2;
      this.commands.push(line);
      replies += `${this.#reply(verb!, key, new Map(flags.map((flag) => [flag[0]!, Number(flag.slice(1))])), value)}\r\n`;
    }
    return replies;
  }

  #reply(verb: string, key: string, flags: ReadonlyMap<string, number>, value: string): string {
    const now = Math.floor(this.clock.monotonicMs() / 1_000);
    const opaque = `${this.isOldest && verb === 'md' ? ' ' : ''}O${flags.get('O')}`;
    if (this.items.has(key) && this.items.get(key)!.expiresAtSeconds <= now) this.items.delete(key);
    const found = this.items.get(key);
    const create = (ttl: number): Item => {
      const item = { value, flags: flags.get('F') ?? 0, cas: ++this.#cas, expiresAtSeconds: now + ttl, isReserved: false };
      this.items.set(key, item);
      return item;
    };
    if (verb !== 'mg') {
      if (found === undefined && (verb === 'md' || flags.has('C'))) return `NF ${opaque}`;
      if (flags.has('C') && flags.get('C') !== found!.cas) return `EX ${opaque}`;
      if (verb === 'ms' && this.isFull) return 'SERVER_ERROR out of memory storing object';
      if (verb === 'ms') create(flags.get('T')!);
      else this.items.delete(key);
      return `HD ${opaque}`;
    }
    if (found === undefined && (!flags.has('N') || this.isFull)) return this.isOldest ? 'EN' : `EN ${opaque}`;
    const item = found ?? create(flags.get('N')!);
    if (flags.has('T')) item.expiresAtSeconds = now + flags.get('T')!;
    const ttl = item.expiresAtSeconds - now;
    const ticket = item.isReserved ? ['Z'] : found === undefined || ttl < (flags.get('R') ?? 0) ? ['W'] : [];
    item.isReserved = ticket.length > 0;
    const values: Record<string, number | undefined> = { f: item.flags, c: item.cas, t: ttl, O: flags.get('O') };
    const head = [...[...flags.keys()].flatMap((flag) => (flag in values ? `${flag}${values[flag]}` : [])), ...ticket].join(' ');
    return flags.has('v') ? `VA ${item.value.length} ${head}\r\n${item.value}` : `HD ${head}`;
  }
}

export interface SimCaches {
  readonly clock: SimClock;
  /** Returns the server with this host name. By default, the zones `a`, `b` and `c` each have one, named after the zone. */
  readonly server: (host: string) => SimMemcached;
  /** Returns the cache of a new process. */
  process(zone: string, configuration?: Partial<CacheConfiguration>): ZonedCache;
}

export const SIM_NODES = 'a=a:1 b=b:1 c=c:1';

export function simCaches(clock = new SimClock()): SimCaches {
  const servers = new Map<string, SimMemcached>();
  const server = (host: string): SimMemcached => servers.get(host) ?? servers.set(host, new SimMemcached(clock)).get(host)!;
  return {
    clock,
    server,
    process(zone, configuration) {
      const cache = new ZonedCache(zone, {
        network: { connect: ({ host }, events) => server(host).accept(events), defer: (task) => void clock.after(0, task) },
        clock,
        random: new SeededRandom(1),
        onCircuit: () => {},
      });
      cache.configure({ nodes: SIM_NODES, ...configuration });
      return cache;
    },
  };
}
