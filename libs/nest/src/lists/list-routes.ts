/** Describes the REST routes of a list. list.controller.ts serves them. */
import type { Type } from '@nestjs/common';
import type { Observable } from 'rxjs';
import type { z } from 'zod';
import type { ListNames, Named, ServiceDeclaration } from '@app/services';
import type { OperationOptions } from '../request/operation.js';
import type { RequestContext } from '../request/request-context.js';

/** The documentation of a route, and the schemas of its inputs. */
export interface ListOperation extends OperationOptions {
  readonly query?: z.ZodType;
  readonly body?: z.ZodType;
}

export interface ListRoutes {
  /** The list's client class. */
  readonly service: Type & { readonly declaration: ServiceDeclaration<unknown> };
  /** The start of the controller's name. */
  readonly title: string;
  readonly names: ListNames;
  /** Only these routes are served. */
  readonly operations: Partial<Record<'page' | 'get' | 'put' | 'patch' | 'remove' | 'change' | 'watch', ListOperation>>;
  /** The message of a 404 response. */
  readonly notFound: string;
  /** Converts an entry of the service into an entry of a response. */
  readonly viewOf: (entry: any) => object;
  /** Returns the date for `sort=added`: ISO 8601, UTC, with milliseconds. */
  readonly dateOf: (entry: any) => string;
  /** Throws if parsing has lost a part of a body. */
  readonly checkBody?: (sent: any, parsed: any) => void;
  /** Converts the body of a PUT into fields of the service's request. */
  readonly writeOf: (body: any) => object;
  /** Converts the body of a batch into fields of the service's request. Its `add` has distinct items. */
  readonly batchOf?: (body: any) => object;
  /** The provider of data about the items that the list itself does not store. */
  readonly details?: Type<ItemDetails>;
}

export interface ItemDetails {
  /** Adds the data for `include` to at most `LOOKUP_MAX` entries, or to one page. */
  of(views: readonly any[], context: RequestContext): Observable<{ readonly items: object[]; readonly degraded: boolean }>;
  /** Converts the filters of a query into fields of a page request. Returns undefined if it has none. */
  filterOf(query: Named): object | undefined;
  /** Emits a function that returns an item's title for `sort=title`, or null if the item is unknown. */
  titles(context: RequestContext): Observable<(item: string) => string | null>;
}

/** Returns the name of an item's id in paths and bodies, such as `itemId`. */
export const idFieldOf = ({ names }: ListRoutes): string => `${names.item}Id`;

/** The metadata key that marks the controller of a list. */
export const SERVES_LIST = Symbol.for('triptych.serves-list');
