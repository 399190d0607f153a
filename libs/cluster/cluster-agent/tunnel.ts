/**
 * Handles `CONNECT` on the admin port of a store node, so that commands such as `backup` and `import` need only one reachable node.
 * It connects only to the wire ports of the cluster's store nodes, and only for callers with write access.
 */
import { connect } from 'node:net';
import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';
import { isAllowed } from '@app/admin-api';
import { textOfAddresses } from '@app/environment';
import { freeSentBuffers } from '@app/runtime';
import { peerKeyOf } from './admin-client.js';
import type { ClusterAgent } from './cluster-agent.js';
import { callerWith, storesIn } from './principals.js';

export function openTunnel(agent: ClusterAgent, destination: string, socket: Duplex, head: Buffer): void {
  const { state } = agent;
  const reject = (status: string): void => void socket.end(`HTTP/1.1 ${status}\r\n\r\n`, () => socket.destroy());
  const mayConnect = (): boolean =>
    socket instanceof TLSSocket && !agent.isRemoved && isAllowed(callerWith(state, peerKeyOf(socket)), 'write');
  socket.on('error', () => {});
  if (!mayConnect()) return reject('403 Forbidden');
  const store = storesIn(state).find(({ address }) => textOfAddresses([address]) === destination);
  if (store === undefined) return reject('404 Not Found');

  const failed = (): void => reject('502 Bad Gateway');
  // A host cannot always reach its own advertised address.
  const { name, listenHost } = agent.options;
  const isOwn = (store.workerOf ?? store.name) === (state.get(`process/${name}`)?.workerOf ?? name);
  const host = !isOwn ? store.address.host : /^[0.:]+$/.test(listenHost) ? '127.0.0.1' : listenHost;
  const upstream = connect({ host, port: store.address.port, noDelay: true }, () => {
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    upstream.off('error', failed).write(head);
    upstream.on('error', () => socket.destroy());
    socket.pipe(upstream).pipe(socket);
    for (const end of [socket, upstream]) end.on('data', ({ length }: Buffer) => freeSentBuffers(length));
  }).on('error', failed);
  const revocations = state.changes$.subscribe(() => mayConnect() || socket.destroy());
  socket.once('close', () => {
    revocations.unsubscribe();
    upstream.destroy();
  });
}
