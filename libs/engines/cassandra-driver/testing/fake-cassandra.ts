/**
 * Scriptable Cassandra nodes on loopback addresses. They implement just enough of native protocol version 4 to test the driver
 * without a real cluster, including against nodes that hang or reject requests.
 */
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer, type TlsOptions } from 'node:tls';

/** `never` sends no response, and `lost` breaks the connection. */
export type FakeAnswer = 'done' | 'unavailable' | 'overloaded' | 'never' | 'lost';

const HEADER_BYTES = 9;
const VERSION = 4;
/** Protocol opcodes: requests, then responses. */
const [STARTUP, OPTIONS, QUERY, PREPARE, EXECUTE, REGISTER, BATCH] = [1, 5, 7, 9, 10, 11, 13];
const [ERROR, READY, SUPPORTED, RESULT] = [0, 2, 6, 8];

const int = (value: number): Buffer => {
  const bytes = Buffer.alloc(4);
  bytes.writeInt32BE(value);
  return bytes;
};
const short = (value: number): Buffer => int(value).subarray(2);
const text = (value: string): Buffer => Buffer.concat([short(value.length), Buffer.from(value)]);
const sized = (value: Buffer): Buffer => Buffer.concat([int(value.length), value]);

const VOID = int(1);
const PROTOCOL_ERROR = Buffer.concat([int(0x0a), text('Invalid or unsupported protocol version')]);
const UNPREPARED = Buffer.concat([int(0x2500), text('prepare it first')]);
const LOCAL_QUORUM = short(6);
const FAILURES = {
  unavailable: Buffer.concat([int(0x1000), text('too few'), LOCAL_QUORUM, int(2), int(1)]),
  overloaded: Buffer.concat([int(0x1001), text('busy')]),
} as const;

const TYPES = {
  text: short(0x0d),
  inet: short(0x10),
  uuid: short(0x0c),
  texts: Buffer.concat([short(0x22), short(0x0d)]),
} as const;
type Column = readonly [name: string, type: keyof typeof TYPES, value: Buffer];

/** The column names and types are taken from the first row. */
function rowsOf(rows: readonly (readonly Column[])[]): Buffer {
  const names = (rows[0] ?? []).flatMap(([name, type]) => [text(name), TYPES[type]]);
  return Buffer.concat([
    int(2),
    int(1),
    int(rows[0]?.length ?? 0),
    text('system'),
    text('t'),
    ...names,
    int(rows.length),
    ...rows.flat().map(([, , value]) => sized(value)),
  ]);
}

export class FakeNode {
  /** The statements that the node received. For a batch, only the first statement is recorded. */
  readonly executed: string[] = [];
  /** Decides the response to a statement. */
  answer: (query: string) => FakeAnswer | Promise<FakeAnswer> = () => 'done';
  /** The node accepts connections, but does not respond until this promise resolves. */
  awake: Promise<void> = Promise.resolve();
  /** If this returns false, queries of the system tables fail as overloaded. */
  describesCluster: () => boolean = () => true;
  /** The number of event registrations, which are the last step in setting up a control connection. */
  registrationCount = 0;
  readonly #sockets = new Set<Socket>();
  readonly #prepared = new Map<string, string>();
  readonly #server: Server;

  constructor(
    readonly address: string,
    readonly rack: string,
    private readonly datacenter: string,
    private readonly peers: () => readonly FakeNode[],
    tls?: TlsOptions,
  ) {
    const serve = (socket: Socket): void => this.#serve(socket);
    this.#server = tls === undefined ? createServer(serve) : createTlsServer(tls, serve);
  }

  get connectionCount(): number {
    return this.#sockets.size;
  }

  /** Returns the port on which the node listens. Pass 0 for any free port. */
  async listen(port: number): Promise<number> {
    this.#server.listen(port, this.address);
    await once(this.#server, 'listening');
    return (this.#server.address() as { port: number }).port;
  }

  close(): void {
    for (const socket of this.#sockets) socket.destroy();
    this.#server.close();
  }

  #serve(socket: Socket): void {
    this.#sockets.add(socket);
    socket.on('close', () => this.#sockets.delete(socket)).on('error', () => {});
    let received: Buffer = Buffer.alloc(0);
    socket.on('data', (bytes: Buffer) => {
      received = Buffer.concat([received, bytes]);
      while (received.length >= HEADER_BYTES && received.length >= HEADER_BYTES + received.readInt32BE(5)) {
        const end = HEADER_BYTES + received.readInt32BE(5);
        void this.#reply(socket, received.subarray(0, end));
        received = received.subarray(end);
      }
    });
  }

  async #reply(socket: Socket, frame: Buffer): Promise<void> {
    await this.awake;
    const answer =
      frame[0] === VERSION
        ? await this.#answerTo(frame[4]!, frame.subarray(HEADER_BYTES))
        : { kind: ERROR, body: PROTOCOL_ERROR };
    if (answer === 'never') return;
    if (answer === 'lost') return void socket.destroy();
    socket.write(
      Buffer.concat([Buffer.of(0x80 | VERSION, 0), frame.subarray(2, 4), Buffer.of(answer.kind!), sized(answer.body)]),
    );
  }

  async #answerTo(
    operation: number,
    body: Buffer,
  ): Promise<{ readonly kind: number | undefined; readonly body: Buffer } | 'never' | 'lost'> {
    switch (operation) {
      case REGISTER:
        this.registrationCount++;
        return { kind: READY, body: Buffer.alloc(0) };
      case STARTUP:
        return { kind: READY, body: Buffer.alloc(0) };
      case OPTIONS:
        return { kind: SUPPORTED, body: short(0) };
      case QUERY:
        if (!this.describesCluster()) return { kind: ERROR, body: FAILURES.overloaded };
        return { kind: RESULT, body: this.#systemTable(body.toString('utf8', 4, 4 + body.readInt32BE(0))) };
      case PREPARE: {
        const query = body.toString('utf8', 4, 4 + body.readInt32BE(0));
        const id = hash('md5', query, 'buffer');
        this.#prepared.set(id.toString('hex'), query);
        // The statement has no parameters and no result columns.
        return { kind: RESULT, body: Buffer.concat([int(4), short(id.length), id, int(0), int(0), int(0), int(4), int(0)]) };
      }
      case EXECUTE:
      case BATCH: {
        const at = operation === EXECUTE ? 2 : 6;
        const id = body.subarray(at, at + 16);
        const query = this.#prepared.get(id.toString('hex'));
        if (query === undefined) return { kind: ERROR, body: Buffer.concat([UNPREPARED, short(id.length), id]) };
        this.executed.push(query);
        const answer = await this.answer(query);
        if (answer === 'never' || answer === 'lost') return answer;
        return answer === 'done' ? { kind: RESULT, body: VOID } : { kind: ERROR, body: FAILURES[answer] };
      }
      default:
        throw new Error(`operation ${operation} is not part of this double`);
    }
  }

  #systemTable(query: string): Buffer {
    if (query.includes('system.local'))
      return rowsOf([[...this.#columns(), ['partitioner', 'text', Buffer.from('org.apache.cassandra.dht.Murmur3Partitioner')]]]);
    return rowsOf(
      query.includes('system.peers') ? this.peers().map((peer) => [...peer.#columns(), ['peer', 'inet', peer.#inet]]) : [],
    );
  }

  get #inet(): Buffer {
    return Buffer.from(this.address.split('.').map(Number));
  }

  #columns(): Column[] {
    const id = this.#inet;
    const tokens = Buffer.concat([int(1), sized(Buffer.from(String(1_000 * id[3]!)))]);
    return [
      ['data_center', 'text', Buffer.from(this.datacenter)],
      ['rack', 'text', Buffer.from(this.rack)],
      ['tokens', 'texts', tokens],
      ['host_id', 'uuid', Buffer.alloc(16, id)],
      ['release_version', 'text', Buffer.from('5.0.9')],
      ['rpc_address', 'inet', id],
      ['schema_version', 'uuid', Buffer.alloc(16, 9)],
    ];
  }
}

export interface FakeCassandra {
  /** One node in each of the racks zone-a, zone-b and zone-c. */
  readonly nodes: readonly [FakeNode, FakeNode, FakeNode];
  readonly contactPoints: readonly { readonly host: string; readonly port: number }[];
  close(): void;
}

/** Starts three nodes that share one port number, as Cassandra requires. */
export async function fakeCassandra(datacenter = 'eu', tls?: TlsOptions): Promise<FakeCassandra> {
  const nodes = ['a', 'b', 'c'].map(
    (zone, at): FakeNode =>
      new FakeNode(`127.0.0.${at + 1}`, `zone-${zone}`, datacenter, () => nodes.filter((node) => node !== nodes[at]), tls),
  );
  const close = (): void => nodes.forEach((node) => node.close());
  try {
    const port = await nodes[0]!.listen(0);
    for (const node of nodes.slice(1)) await node.listen(port);
    return {
      nodes: nodes as unknown as FakeCassandra['nodes'],
      contactPoints: nodes.map(({ address }) => ({ host: address, port })),
      close,
    };
  } catch (error) {
    close();
    // Another process is using the port on one of the other addresses.
    if ((error as NodeJS.ErrnoException).code === 'EADDRINUSE') return fakeCassandra(datacenter, tls);
    throw error;
  }
}
