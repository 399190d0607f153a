/** Describes the REST routes of a list. list.controller.ts serves them. */
import type { Type } from '@nestjs/common';
import type { Observable } from 'rxjs';
import type { z } from 'zod';
import type { ListNames, PlaceholderNames, ServiceDeclaration, WithItem } from '@app/services';
import type { ListQuery } from '../paging/list-query.js';
import type { OperationOptions } from '../request/operation.js';
import type { RequestContext } from '../request/request-context.js';
import type { BatchBody } from './batch-schemas.js';

/** The documentation of a route, and the schemas of its inputs. */
export interface ListOperation extends OperationOptions {
  readonly query?: z.ZodType;
  readonly body?: z.ZodType;
}

export type RouteName = 'page' | 'change' | 'watch' | 'get' | 'put' | 'remove' | 'patch';

type IdField = `${PlaceholderNames['item']}Id`;
/** A path or a part of a body that has an item's id. */
export type WithId = Readonly<Record<IdField, string>>;

/**
 * `Entry` is an entry of the service, `Put` is the body of a PUT, and `Add` is an element of a batch's `add`. The defaults are what the
 * controller knows about every list.
 */
export interface ListRoutes<Entry = WithItem, Names extends ListNames = PlaceholderNames, Put = object, Add = WithId | string> {
  /** The list's client class. */
  readonly service: Type & { readonly declaration: ServiceDeclaration<unknown> };
  /** The provider that the routes call in place of the client. */
  readonly calls?: symbol | undefined;
  /** The start of the controller's name. */
  readonly title: string;
  readonly names: Names;
  /** Only these routes are served. */
  readonly operations: Partial<Record<RouteName, ListOperation>>;
  /** The message of a 404 response. */
  readonly notFound: string;
  /** Converts an entry of the service into an entry of a response. */
  readonly viewOf: (entry: Entry) => object;
  /** Returns the date for `sort=added`: ISO 8601, UTC, with milliseconds. */
  readonly dateOf: (entry: Entry) => string;
  /** Converts the body of an old device before it is validated. */
  readonly upgradeBody?: ((sent: unknown) => unknown) | undefined;
  /** Throws if parsing has lost a part of a body. */
  readonly checkBody?: (sent: unknown, parsed: unknown) => void;
  /** Converts the body of a PUT into fields of the service's request. */
  readonly writeOf: (body: Put) => object;
  /** Converts the body of a batch into fields of the service's request. Its `add` has distinct items. */
  readonly batchOf?: (body: BatchBody<Add> & { readonly add: readonly Add[] }) => object;
  /** The provider of data about the items that the list itself does not store. */
  readonly details?: Type<ItemDetails>;
}

export interface ItemDetails {
  /** Adds the data for `include` to at most `LOOKUP_MAX` entries, or to one page. */
  of(views: readonly object[], context: RequestContext): Observable<{ readonly items: object[]; readonly degraded: boolean }>;
  /** Converts the filters of a query into fields of a page request. Returns undefined if it has none. */
  filterOf(query: ListQuery): object | undefined;
  /** Emits a function that returns an item's title for `sort=title`, or null if the item is unknown. */
  titles(context: RequestContext): Observable<(item: string) => string | null>;
}

/** Returns the name of an item's id in paths and bodies, such as `itemId`. */
export const idFieldOf = ({ names }: ListRoutes): IdField => `${names.item}Id`;

/** The metadata key that marks the controller of a list. */
export const SERVES_LIST = Symbol.for('triptych.serves-list');
