/**
 * Keeps clients from using up the file descriptors or the memory of a process, which its store node needs too.
 * Node's `maxConnections` counts each listening socket separately, and closes an excess connection without a response.
 */
import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import { TriptychError } from '@app/contracts';
import { descriptorLimit, usableMemoryBytes, workerChannel } from '@app/runtime';
import { PROBLEM_JSON, problemOf } from './problem.js';

/** Enough for the files of a store node, and its connections in the largest cluster. */
const RESERVED_MAX = 8_192;
/** The memory of a worker that is not available for connections. */
const RESERVED_BYTES = 256 * 1024 * 1024;
/** The memory of a connection that has sent 32 KiB of headers, and never ends them. */
const CONNECTION_BYTES = 48 * 1024;
/** However little memory there is, it allows this many connections. */
const AFFORDABLE_MIN = 1_024;
/** How long a rejected client has to read the response. Closing at once would reset the connection, and discard the response. */
const CLOSE_AFTER_MS = 1_000;

export interface ConnectionLimits {
  /** How many connections are served at a time. */
  readonly served: number;
  /** How many more can be waiting to read a 503. Any others are closed without a response. */
  readonly rejected: number;
}

/**
 * Returns the limits that reserve `RESERVED_BYTES`, and half of the process's descriptors up to `RESERVED_MAX`.
 * @param memoryBytes this worker's share of the host's memory
 */
export function connectionLimits(
  descriptorCount = descriptorLimit(),
  memoryBytes = usableMemoryBytes() / (workerChannel()?.count ?? 1),
): ConnectionLimits {
  const reserved = Math.min(Math.ceil(descriptorCount / 2), RESERVED_MAX);
  const rejected = Math.floor(reserved / 4);
  const affordable = Math.max(AFFORDABLE_MIN, Math.floor((memoryBytes - RESERVED_BYTES) / CONNECTION_BYTES));
  return { served: Math.min(descriptorCount - reserved - rejected, affordable), rejected };
}

const fullnessOf = new WeakMap<Server, () => boolean>();

/** Returns why `limitConnections` would reject the server's next connection, or null. */
export const connectionLimitError = (server: Server): TriptychError | null =>
  fullnessOf.get(server)?.() ? tooManyConnections() : null;

/** The server's listeners never see an excess connection, so none of its requests can run. */
export function limitConnections(server: Server, limits: ConnectionLimits): void {
  const open = { served: 0, rejected: 0 };
  const isFull = (): boolean => open.served >= limits.served;
  fullnessOf.set(server, isFull);
  const refusal = refusalText();
  const listeners = server.listeners('connection') as ((socket: Socket) => void)[];
  server.removeAllListeners('connection').on('connection', (socket: Socket) => {
    const kind = isFull() ? 'rejected' : 'served';
    if (open[kind] >= limits[kind]) return void socket.destroy();
    open[kind]++;
    socket.once('close', () => open[kind]--);
    if (kind === 'served') return listeners.forEach((listener) => listener.call(server, socket));
    const timer = setTimeout(() => socket.destroy(), CLOSE_AFTER_MS);
    socket.once('close', () => clearTimeout(timer)).on('error', () => {});
    socket.resume().end(refusal);
  });
}

const tooManyConnections = (): TriptychError =>
  new TriptychError('GATEWAY_OVERLOADED', 'too many connections are open', { why: 'connections' });

function refusalText(): string {
  const body = JSON.stringify(problemOf(tooManyConnections(), 503, '0'.repeat(32)));
  const headers = [
    `Content-Type: ${PROBLEM_JSON}`,
    `Content-Length: ${Buffer.byteLength(body)}`,
    'Retry-After: 1',
    'Connection: close',
  ];
  return `HTTP/1.1 503 Service Unavailable\r\n${headers.join('\r\n')}\r\n\r\n${body}`;
}
