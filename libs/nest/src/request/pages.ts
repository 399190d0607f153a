import { Inject, Injectable } from '@nestjs/common';
import type { Observable } from 'rxjs';
import { deferMap } from '@app/circuit';
import type { RowKey } from '@app/contracts';
import type { SealSecret } from '@app/list-store';
import type { PageEnd, PageReply } from '@app/services';
import { openFor, ownerOf } from '../access/owners.js';
import { SECRETS } from '../configuration/gateway-options.js';
import type { Page } from '../http/schemas.js';
import { openCursor, sealCursor } from './cursor.js';
import type { RequestContext } from './request-context.js';

export interface RowPage<T> {
  readonly items: T[];
  readonly nextCursor: string | null;
}

/** Translates between the cursors of the REST API and the positions of a row. A cursor is valid for one row and one caller. */
@Injectable()
export class Pages {
  constructor(@Inject(SECRETS) private readonly secrets: readonly SealSecret[]) {}

  /**
   * Reads one page of a row. Cold; unsubscribing cancels the read. Errors: CURSOR_INVALID, and those of the `read` argument.
   * @param formerRow the row for which earlier releases issued cursors, which are accepted too
   */
  read<T, V>(
    row: RowKey,
    { limit, cursor }: Page,
    { scope, principal }: RequestContext,
    read: (limit: number, after: PageEnd | undefined) => Observable<PageReply<T>>,
    viewOf: (item: T) => V,
    formerRow?: RowKey,
  ): Observable<RowPage<V>> {
    const { secrets } = this;
    const open = (text: string, owner: string): PageEnd => {
      try {
        return openCursor(text, row, owner, secrets);
      } catch (error) {
        if (formerRow === undefined) throw error;
        return openCursor(text, formerRow, owner, secrets);
      }
    };
    return deferMap(
      () => read(limit, cursor === undefined ? undefined : openFor(scope.owners(), (owner) => open(cursor, owner))),
      ({ items, next }) => ({
        items: items.map(viewOf),
        nextCursor: next === null ? null : sealCursor(next, row, ownerOf(principal), secrets),
      }),
    );
  }
}
