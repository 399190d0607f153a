/**
 * Detects that a client has already closed its connection. After a network cut or a freeze, the kernel holds a request together
 * with the FIN or RST that followed it. Node dispatches the request first, and reads the hang-up in a later iteration of the event loop.
 */
import { Socket } from 'node:net';
// An application's tests may replace the global function.
import { setImmediate } from 'node:timers';

/** Stops waiting for a client that keeps sending. An iteration reads 64 KiB or more, if that much has arrived. */
const ITERATIONS_MAX = 16;

/** For a write, a half-closed connection counts as closed, because the two cannot be told apart. */
export const hasHungUp = (socket: Socket): boolean => socket.destroyed || socket.readableEnded;

/**
 * Calls `then` once everything that has arrived on the connection has been read, unless the client has hung up. This usually
 * takes two iterations of the event loop, which is microseconds on an idle loop.
 * @param otherwise called instead if the client has disconnected
 */
export function unlessHungUp(socket: Socket, then: () => void, otherwise?: () => void): void {
  // A request that a test injects has no connection.
  if (socket instanceof Socket) setImmediate(check, socket, then, otherwise, -1, ITERATIONS_MAX);
  else then();
}

/** The event loop polls the sockets between two calls. A poll that reads no bytes has reached the end of what has arrived. */
function check(
  socket: Socket,
  then: () => void,
  otherwise: (() => void) | undefined,
  bytesBefore: number,
  iterationsLeft: number,
): void {
  if (hasHungUp(socket)) return otherwise?.();
  const { bytesRead } = socket;
  if (bytesRead === bytesBefore || iterationsLeft === 0) return then();
  // Node stops reading when the body of a pipelined request fills its buffer, which would hide a hang-up behind that body.
  if (socket.isPaused()) socket.resume();
  setImmediate(check, socket, then, otherwise, bytesRead, iterationsLeft - 1);
}
