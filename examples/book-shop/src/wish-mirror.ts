import { Injectable } from '@nestjs/common';
import { type ListEntry, type ListFollower, ListsModule } from '@triptych-queue/triptych/nest';
import pg from 'pg';
import { Wishes } from './lists.js';

/** The timeouts of a query start only once it has a connection, so waiting for one needs its own. */
const TIMEOUTS = { connectionTimeoutMillis: 5_000, query_timeout: 10_000, statement_timeout: 5_000 };

/** Needs the table `wishes (reader text PRIMARY KEY, books text[])`, and the variables PGHOST, PGUSER and so on. */
@Injectable()
export class WishMirror implements ListFollower {
  private readonly pool = new pg.Pool(TIMEOUTS).on('error', console.error);

  reconcile(reader: string, wishes: readonly ListEntry<unknown>[]) {
    if (wishes.length === 0) return this.pool.query('DELETE FROM wishes WHERE reader = $1', [reader]);
    const books = wishes.map(({ item }) => item);
    return this.pool.query('INSERT INTO wishes VALUES ($1, $2) ON CONFLICT (reader) DO UPDATE SET books = $2', [reader, books]);
  }

  knownOwners = () => this.readers('SELECT reader FROM wishes');
  whoWants = (book: string) => this.readers('SELECT reader FROM wishes WHERE books @> ARRAY[$1] ORDER BY reader', book);
  onApplicationShutdown = () => this.pool.end();

  private async readers(sql: string, ...values: string[]) {
    return (await this.pool.query<{ reader: string }>(sql, values)).rows.map(({ reader }) => reader);
  }
}

export const wishMirror = ListsModule.follow(Wishes, { name: 'postgres', follower: WishMirror });
