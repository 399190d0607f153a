/**
 * A lower bound for the cost of Triptych's requests on Node. The same number of processes exchange the same messages and sync the
 * same logs, but store and validate nothing, and return canned responses.
 *
 * Arguments: `stores` or `gateways`, the zone index, the node index, the number of nodes per zone, the first store port (ports
 * are assigned zone by zone), and the log directory. The program prints its port, and exits when standard input closes.
 */
import { constants, open, write } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import path from 'node:path';
import fastify from 'fastify';

const HOST = '127.0.0.1';
const ZONES = 3;
/** The header contains the payload length, the request id and the message kind. */
const HEAD_BYTES = 9;
const ANSWER = 255;
/** The size in bytes of each request and response, approximately as in Triptych's protocol. */
const MESSAGES = [
  { name: 'LIST', asks: 90, answers: 1_400 },
  { name: 'PREPARE', asks: 120, answers: 150 },
  { name: 'COMMIT', asks: 330, answers: 120 },
  { name: 'apply', asks: 250, answers: 60 },
  { name: 'digest', asks: 70, answers: 50 },
] as const;
type Name = (typeof MESSAGES)[number]['name'];
const RECORD_BYTES = 300;
const FILMS = 20;

type Done = () => void;
type Ask = (name: Name, done: Done) => void;

const [role, ...rest] = process.argv.slice(2);
const [zone, node, nodesPerZone, firstPort] = rest.slice(0, 4).map(Number) as [number, number, number, number];
const portOf = (inZone: number, ofNode: number): number => firstPort + (inZone % ZONES) * nodesPerZone + ofNode;

/** Batches the messages of one event loop iteration into a single write. */
function sender(socket: Socket): (id: number, kind: number, bytes: number) => void {
  let frames: Buffer[] = [];
  const flush = (): void => {
    socket.write(frames.length === 1 ? frames[0]! : Buffer.concat(frames));
    frames = [];
  };
  return (id, kind, bytes) => {
    const frame = Buffer.allocUnsafe(HEAD_BYTES + bytes);
    frame.writeUInt32LE(bytes, 0);
    frame.writeUInt32LE(id, 4);
    frame[8] = kind;
    if (frames.push(frame) === 1) process.nextTick(flush);
  };
}

function onFrames(socket: Socket, take: (id: number, kind: number) => void): void {
  let begun: Buffer = Buffer.alloc(0);
  socket.on('data', (chunk: Buffer) => {
    const bytes = begun.length === 0 ? chunk : Buffer.concat([begun, chunk]);
    let start = 0;
    while (bytes.length - start >= HEAD_BYTES) {
      const end = start + HEAD_BYTES + bytes.readUInt32LE(start);
      if (end > bytes.length) break;
      take(bytes.readUInt32LE(start + 4), bytes[start + 8]!);
      start = end;
    }
    begun = bytes.subarray(start);
  });
}

function connectTo(port: number): Ask {
  const socket = connect({ host: HOST, port, noDelay: true });
  const send = sender(socket);
  const asked = new Map<number, Done>();
  let last = 0;
  onFrames(socket, (id) => {
    const done = asked.get(id)!;
    asked.delete(id);
    done();
  });
  return (name, done) => {
    const kind = MESSAGES.findIndex((message) => message.name === name);
    asked.set(++last, done);
    send(last, kind, MESSAGES[kind]!.asks);
  };
}

/** Appends records and reports when they are on disk. Records that arrive during a write form the next group. */
function openLog(file: string): (done: Done) => void {
  let descriptor: number | null = null;
  let isWriting = false;
  let group: Done[] = [];
  const flush = (): void => {
    if (descriptor === null || isWriting || group.length === 0) return;
    const written = group;
    group = [];
    isWriting = true;
    write(descriptor, Buffer.alloc(RECORD_BYTES * written.length), (error) => {
      if (error) throw error;
      isWriting = false;
      for (const done of written) done();
      flush();
    });
  };
  open(file, constants.O_CREAT | constants.O_WRONLY | constants.O_APPEND | constants.O_DSYNC, (error, opened) => {
    if (error) throw error;
    descriptor = opened;
    flush();
  });
  return (done) => {
    group.push(done);
    flush();
  };
}

/** Prints its port once it is listening. Connects to the store nodes of other zones on first use. */
function serveStore(directory: string): void {
  const append = openLog(path.join(directory, `log-${zone}-${node}`));
  const replicas = new Map<number, Ask>();
  const replicaIn = (other: number): Ask => {
    const port = portOf(other, node);
    const found = replicas.get(port) ?? connectTo(port);
    replicas.set(port, found);
    return found;
  };
  const serve: Record<Name, (answer: Done) => void> = {
    LIST: (answer) => replicaIn(zone + 1)('digest', answer),
    PREPARE: (answer) => answer(),
    COMMIT(answer) {
      let durable = 0;
      const done = (): void => {
        if (++durable === 2) answer();
      };
      append(done);
      for (const other of [zone + 1, zone + 2]) replicaIn(other)('apply', done);
    },
    apply: append,
    digest: (answer) => answer(),
  };
  const server = createServer({ noDelay: true }, (socket) => {
    const send = sender(socket);
    onFrames(socket, (id, kind) => {
      const { name, answers } = MESSAGES[kind]!;
      serve[name](() => send(id, ANSWER, answers));
    });
  });
  server.listen(portOf(zone, node), HOST, () => process.stdout.write(`${portOf(zone, node)}\n`));
}

async function serveGateway(): Promise<void> {
  const stores = Array.from({ length: nodesPerZone }, (_, ofNode) => connectTo(portOf(zone, ofNode)));
  let turn = 0;
  const ask = (name: Name): Promise<void> => new Promise((resolve) => stores[turn++ % stores.length]!(name, resolve));
  const items = Array.from({ length: FILMS }, (_, film) => ({
    filmId: `film-${film}`,
    addedAt: new Date(0).toISOString(),
    addedFrom: { zone: 'zone-a', device: null },
  }));
  const server = fastify();
  server.put('/v1/users/:user/favorites/:film', async () => {
    await ask('PREPARE');
    await ask('COMMIT');
    return items[0];
  });
  server.get('/v1/users/:user/favorites', async () => {
    await ask('LIST');
    return { items, nextCursor: null };
  });
  const address = await server.listen({ host: HOST, port: 0 });
  process.stdout.write(`${new URL(address).port}\n`);
}

process.stdin.resume();
process.stdin.on('end', () => process.exit(0));
if (role === 'stores') serveStore(rest[4]!);
else await serveGateway();
