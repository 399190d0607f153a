/**
 * A store node's wire message handlers. Each returns the node's Observable, so the work stops when the caller cancels. Handlers
 * are registered directly with the server, because Nest's dispatch costs 15 to 25 microseconds per message. No pipe, guard or
 * interceptor sees these messages; the node validates them itself.
 */
import { of, type Observable } from 'rxjs';
import {
  BACKUP_ROLE,
  PATTERNS,
  TriptychError,
  type AddAllRequest,
  type CallContext,
  type CommitAllRequest,
  type CountRequest,
  type GetRequest,
  type ScanRequest,
  type WatchRequest,
} from '@app/contracts';
import type { Peer, WireHandler, WireServer } from '@app/wire';
import { decodePeerRequest, encodePeerReply } from '../adapters/peer-messages.js';
import type { ServedBackups } from '../adapters/served-backups.js';
import { COMMIT, LIST, PREPARE } from '../core/codec/client-messages.js';
import type { StoreNode } from '../node/store-node.js';
import type { PeerReply } from '../ports/transport.js';
import type { PeerMessageCounts } from './peer-message-counts.js';
import { ofKnownTable } from './requested-table.js';

/** Registers the hot-path messages, which have their own binary codecs. */
export function handlePackedMessages(
  server: Pick<WireServer, 'handle'>,
  node: Pick<StoreNode, 'list' | 'prepare' | 'commit' | 'peer' | 'hasTable'>,
  counts: PeerMessageCounts,
): void {
  server.handle(
    PATTERNS.list,
    (payload, context) => node.list(ofKnownTable(node, LIST.decodeRequest(payload)), context),
    LIST.encodeReply,
  );
  server.handle(
    PATTERNS.prepare,
    (payload, context) => node.prepare(ofKnownTable(node, PREPARE.decodeRequest(payload)), context),
    PREPARE.encodeReply,
  );
  server.handle(
    PATTERNS.commit,
    (payload, context) => node.commit(ofKnownTable(node, COMMIT.decodeRequest(payload)), context),
    COMMIT.encodeReply,
  );
  const answerPeer = (payload: unknown, context: CallContext, peer: Peer): Observable<PeerReply> => {
    // With TLS, the role is verified against the peer's certificate.
    if (peer.role !== 'store')
      throw new TriptychError('ACCESS_DENIED', 'Only store nodes may send this message.', { role: peer.role });
    const request = decodePeerRequest(payload);
    counts.count(peer.name, request.kind);
    return node.peer(request, context);
  };
  server.handle(PATTERNS.peer, answerPeer, encodePeerReply);
}

export function handleBackupMessages(server: Pick<WireServer, 'handle'>, backups: Pick<ServedBackups, 'answer'>): void {
  server.handle(PATTERNS.backup, (payload, _context, peer) => {
    // With TLS, the role is verified against the peer's certificate.
    if (peer.role !== BACKUP_ROLE)
      throw new TriptychError('ACCESS_DENIED', 'Only backup processes may send this message.', { role: peer.role });
    return backups.answer(payload);
  });
}

/**
 * Wraps a server. Handlers that are registered through the wrapper reject requests from backup processes. Only the ring request
 * is exempt.
 */
export function closedToBackups(server: Pick<WireServer, 'handle'>): Pick<WireServer, 'handle'> {
  const closed: Pick<WireServer, 'handle'> = {
    handle(pattern, handler, encode) {
      if (pattern === PATTERNS.ring) return server.handle(pattern, handler, encode);
      const answer: typeof handler = (payload, context, peer, demand) => {
        if (peer.role === BACKUP_ROLE)
          throw new TriptychError('ACCESS_DENIED', 'Backup processes may not send this message.', { role: peer.role });
        return handler(payload, context, peer, demand);
      };
      return server.handle(pattern, answer, encode);
    },
  };
  return closed;
}

type PlainNode = Pick<StoreNode, 'get' | 'prepareAll' | 'commitAll' | 'count' | 'scan' | 'watch' | 'ring' | 'hasTable'>;

/** Registers the remaining client messages, which use msgpack. */
export function handlePlainMessages(server: { handle(pattern: string, handler: WireHandler): unknown }, node: PlainNode): void {
  server.handle(PATTERNS.get, (request, context) => node.get(ofKnownTable(node, request as GetRequest), context));
  server.handle(PATTERNS.prepareAll, (request, context) =>
    node.prepareAll(ofKnownTable(node, request as AddAllRequest), context),
  );
  server.handle(PATTERNS.commitAll, (request, context) =>
    node.commitAll(ofKnownTable(node, request as CommitAllRequest), context),
  );
  server.handle(PATTERNS.count, (request) => of(node.count(ofKnownTable(node, request as CountRequest))));
  server.handle(PATTERNS.scan, (request) => of(node.scan(ofKnownTable(node, request as ScanRequest))));
  server.handle(PATTERNS.watch, (request, context, _peer, demand) =>
    node.watch(ofKnownTable(node, request as WatchRequest), context, demand),
  );
  server.handle(PATTERNS.ring, () => of(node.ring()));
}
