/**
 * Responds to requests from other regions; the counterpart of LinkedRegion.ask. Only linked clusters are served. The link and the
 * requested epoch are checked when a request arrives, and again when its reply is ready.
 */
import { Observable } from 'rxjs';
import { TriptychError, type CallContext, type RowKey } from '@app/contracts';
import type { Cancel } from '@app/time';
import { WORKERS_FEATURE } from '../../core/membership/features.js';
import { encodeMembership } from '../../core/membership/membership-record.js';
import type { RegionReply, RegionReplyBody, RegionRequest } from '../../ports/region-transport.js';
import type { ClusterView } from '../membership/cluster-view.js';
import type { LinkedRegion } from './linked-region.js';
import type { RegionLinks } from './region-links.js';

type Kind = RegionRequest['kind'];

/** A function that the handler returns is called when the request has ended or the caller has left. */
export type RegionHandler<K extends Kind = Kind> = (
  request: Extract<RegionRequest, { kind: K }>,
  from: LinkedRegion,
  settle: (reply: RegionReplyBody | null, error?: Error) => void,
  context: CallContext,
) => Cancel | void;

export class RegionAnswers {
  readonly #handlers = new Map<string, RegionHandler>();

  constructor(
    private readonly links: RegionLinks,
    private readonly view: ClusterView,
  ) {
    this.on('ping', (_request, _from, settle) => settle({ kind: 'pong' }));
    this.on('ring', (_request, _from, settle) => {
      // The other region needs only the ring, and its release may be unable to decode a record with workers.
      const features = view.membership!.features?.filter((feature) => feature !== WORKERS_FEATURE) ?? [];
      const membership = encodeMembership({ ...view.membership!, history: [], features });
      settle({ kind: 'ring', storeId: links.own.storeId, membership, contacts: view.contacts, tables: links.tables });
    });
  }

  on<K extends Kind>(kind: K, handler: RegionHandler<K>): void {
    this.#handlers.set(kind, handler as unknown as RegionHandler);
  }

  /**
   * Unsubscribing discards the reply, but a write still takes effect.
   * @param clusterId the caller's cluster, as verified by the transport
   */
  answer(clusterId: string, request: RegionRequest, context: CallContext): Observable<RegionReply> {
    return new Observable((subscriber) => {
      const rejection = this.#rejection(clusterId, request);
      if (rejection !== null) return subscriber.error(rejection);
      const settle = (body: RegionReplyBody | null, error?: Error): void => {
        const failure = body === null ? error : this.#rejection(clusterId, request);
        if (body === null || failure !== null) return subscriber.error(failure);
        subscriber.next({ ...body, epoch: this.view.epoch });
        subscriber.complete();
      };
      return this.#handlers.get(request.kind)!(request, this.links.byClusterId(clusterId)!, settle, context);
    });
  }

  /** Returns an error unless other regions may read and write the row. */
  rowRejection(key: RowKey): TriptychError | null {
    const { links } = this;
    const { table, row } = key;
    if (links.isRegional(key)) return new TriptychError('ACCESS_DENIED', `each region has its own row ${row} of table ${table}`);
    if (Object.hasOwn(links.tables, table)) return null;
    return new TriptychError('STORE_TABLE_UNKNOWN', `region ${links.own.name} does not use table ${table}`, { table });
  }

  #rejection(clusterId: string, { kind, epoch: asked }: RegionRequest): TriptychError | null {
    const { name } = this.links.own;
    const { epoch } = this.view;
    if (this.links.byClusterId(clusterId) === undefined)
      return new TriptychError(
        'ACCESS_DENIED',
        `region ${name} is not linked to cluster ${clusterId}`,
        {},
        { reasonCode: 'not-linked' },
      );
    if (!this.#handlers.has(kind)) return new TriptychError('REQUEST_INVALID', `unknown kind of region message: ${kind}`);
    if (asked === undefined || asked === epoch) return null;
    return new TriptychError('STORE_EPOCH_OLD', `${this.view.self} of region ${name} is in epoch ${epoch}, not ${asked}`, {
      epoch,
    });
  }
}
