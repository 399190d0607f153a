import { ForbiddenException, Injectable, Module } from '@nestjs/common';
import { AS_SERVICE, clientOf, defineList, ListsModule, type RouteWrite } from '@triptych-queue/triptych/nest';
import { catchError, concatMap, count, EMPTY, expand, mergeMap, retry, throwError } from 'rxjs';
import { z } from 'zod';
import { Wishes } from './lists.js';

const Alert = z.object({ book: z.string(), price: z.int(), isRead: z.boolean().default(false) });
export class Inbox extends clientOf(defineList('inbox', { kind: 'map', value: Alert, updatable: true, keepNewest: 100 })) {}

class OnlyReadMarks {
  beforeWrite(write: RouteWrite<z.infer<typeof Alert>>) {
    if (write.kind !== 'update' || write.upsert || Object.keys(write.fields).join() !== 'isRead') throw new ForbiddenException();
    return { ...write, date: 'keep' as const };
  }
}

@Injectable()
export class PriceAlerts {
  constructor(
    private readonly wishes: Wishes,
    private readonly inbox: Inbox,
  ) {}

  /** Emits the number of new alerts. Repeat an interrupted job with the same id: nobody is told twice. */
  announce(id: string, book: string, price: number) {
    const patiently = { count: 10, delay: 500 };
    const page = (after?: string) => this.wishes.owners({ item: book, limit: 200, after }, AS_SERVICE).pipe(retry(patiently));
    const tell = (user: string) =>
      this.inbox.set({ user, item: id, value: { book, price }, expected: null }, AS_SERVICE).pipe(
        catchError((error) => (error.code === 'PRECONDITION_FAILED' ? EMPTY : throwError(() => error))),
        retry(patiently),
      );
    return page().pipe(
      expand(({ next }) => (next === null ? EMPTY : page(next))),
      concatMap(({ owners }) => owners),
      mergeMap(tell, 16),
      count(),
    );
  }
}

@Module({ imports: [ListsModule.forFeature({ service: Inbox, hook: OnlyReadMarks })], providers: [PriceAlerts] })
export class PriceAlertsModule {}
