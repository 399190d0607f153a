import type { CallContext } from '@app/contracts';
import { firstValueFrom } from 'rxjs';
import { beforeEach, describe, expect, it } from 'vitest';
import { imported } from '../testing/imported.js';
import { COLUMNS, TableOfMembers } from '../testing/table-of-members.js';
import { cassandraSource } from './cassandra-source.js';
import type { LiveOptions } from './file-options.js';

const nowMs = Date.parse('2026-12-01');
const context: CallContext = {
  deadlineMs: Infinity,
  traceId: 't',
  priority: 'background',
  principal: { kind: 'service', name: 'test' },
};
let table: TableOfMembers;
beforeEach(() => {
  table = new TableOfMembers();
  table.lists.set(
    7,
    new Map([
      ['heat', new Date('2024-03-01')],
      ['alien', new Date('2024-01-02T03:04:05Z')],
    ]),
  );
  table.lists.set(8, new Map([['brazil', null]]));
});

const open = (options: Partial<LiveOptions> = {}, url = 'cassandra://ann:p%40ss@db.example/shop/favorites?datacenter=eu') =>
  cassandraSource(url, { table: 'favorites', nowMs, undatedMs: Date.parse('2020-01-01'), ...options }, async (opened) => {
    table.opened = opened;
    return table;
  });

describe('a table of one’s own in Cassandra', () => {
  it('is read as lists, the oldest film first', async () => {
    const source = await open();
    expect(table.opened).toEqual({
      contactPoints: [{ host: 'db.example', port: 9042 }],
      datacenter: 'eu',
      rack: '',
      credentials: { user: 'ann', password: 'p@ss' },
    });
    expect(source.reading).toEqual(['columns: user = "Member", film = "movie_id", date = "added_at"']);
    const { items } = await firstValueFrom(source.list({ table: 'favorites', row: '7', limit: 10 }, context));
    expect(items.map(({ item, writtenAtMs }) => [item, new Date(writtenAtMs).toISOString()])).toEqual([
      ['alien', '2024-01-02T03:04:05.000Z'],
      ['heat', '2024-03-01T00:00:00.000Z'],
    ]);
    expect(table.asked.at(-1)).toBe('SELECT "Member", "movie_id", "added_at" FROM "shop"."favorites" WHERE "Member" = ?');
  });

  it('needs a choice for the rows that are marked as deleted', async () => {
    table.columns = [...COLUMNS, ['deleted', 'regular', 'boolean']];
    const execute = table.execute.bind(table);
    table.execute = async (statement, options) => {
      const reply = await execute(statement, options);
      if (statement.query.includes('"deleted"')) for (const row of reply.rows) row['deleted'] = row['movie_id'] === 'heat';
      return reply;
    };
    await expect(open()).rejects.toThrow('--deleted skip');
    const skipped = new Map<string, number>();
    const source = await open({ deleted: 'skip', skipped });
    expect(skipped.get('7')).toBe(1);
    expect((await firstValueFrom(source.list({ table: 'favorites', row: '7', limit: 10 }, context))).items).toMatchObject([
      { item: 'alien' },
    ]);
  });

  it('shows which lists have changed, and those that are gone as empty', async () => {
    const source = await open();
    const round = async (): Promise<Map<string, string>> => {
      const found: [string, string][] = [];
      for (let part = 0; part < 2; part++) {
        const { rows, next } = await firstValueFrom(source.scan({ table: 'favorites', part, parts: 2 }, context));
        expect(next).toBeNull();
        found.push(...rows.map(({ row, version }): [string, string] => [row, version]));
      }
      return new Map(found);
    };
    const first = await round();
    expect([...first.keys()].sort()).toEqual(['7', '8']);
    expect(await round()).toEqual(first);
    table.lists.delete(8);
    const second = await round();
    expect(second.get('7')).toBe(first.get('7'));
    expect(second.get('8')).not.toBe(first.get('8'));
    expect(await round()).toEqual(second);
    expect((await firstValueFrom(source.list({ table: 'favorites', row: '8', limit: 10 }, context))).items).toEqual([]);
    source.close();
    expect(table.isClosed).toBe(true);
  });

  it('knows which lists are gone also after a round that failed', async () => {
    for (let member = 1; member <= 1_500; member++) table.lists.set(member, new Map([['alien', null]]));
    const source = await open();
    const round = async (): Promise<string[]> => {
      const found: string[] = [];
      let after: string | null | undefined;
      do {
        const { rows, next } = await firstValueFrom(
          source.scan({ table: 'favorites', part: 0, parts: 1, ...(after && { after }) }, context),
        );
        found.push(...rows.map(({ row }) => row));
        after = next;
      } while (after !== null);
      return found;
    };
    expect(await round()).toHaveLength(1_500);
    table.lists.delete(290);
    table.failsMidway = true;
    await expect(round()).rejects.toThrow('overloaded');
    expect(await round()).toContain('290');
  });

  it.each<[string, () => Promise<unknown>, RegExp]>([
    ['without such a table', () => open({}, 'cassandra://db/shop/other'), /there is no table "other" in the keyspace "shop"/],
    [
      'without lists in it',
      () => {
        table.lists.clear();
        return open();
      },
      /^there are no lists in the table "favorites"$/,
    ],
    ['without a table in the URL', () => open({}, 'cassandra://db/shop'), /^invalid Cassandra URL: expected cassandra:/],
    [
      'with a bare % in the password',
      () => open({}, 'cassandra://ann:100%@db/shop/favorites'),
      /^invalid Cassandra URL: .* % as %25/,
    ],
    ['with a port that is none', () => open({}, 'cassandra://ann:secret@db:x/shop/favorites'), /^invalid Cassandra URL/],
    [
      'with columns of unknown names',
      () => {
        table.columns = [
          ['k', 'partition_key', 'int'],
          ['v', 'clustering', 'text'],
        ];
        return open();
      },
      /the table has the columns k, v: choose among them with --column user=NAME --column film=NAME/,
    ],
    [
      'with another partition key',
      () => {
        table.columns = [...COLUMNS, ['day', 'partition_key', 'date']];
        return open();
      },
      /the partition key of the table is Member, day: expected only the user column/,
    ],
    [
      'with a user that is no id',
      () => {
        table.columns = [
          ['user', 'partition_key', 'blob'],
          ['film', 'clustering', 'text'],
        ];
        return open();
      },
      /of type blob, which cannot hold a user id/,
    ],
  ])('is rejected %s', async (_, opening, message) => {
    await expect(opening()).rejects.toThrow(message);
  });

  it.each([
    ['db/shop/favorites?tls=true', /tls: expected on or off/],
    ['db/shop/favorites?ssl=on', /unknown parameter "ssl"/],
    ['db/shop/favorites?tls=on&tls=off', /has the parameter tls twice/],
    ['db/shop/favorites?datacenter=', /datacenter has no value/],
    ['db/shop/favorites?servername=db', /servername needs TLS/],
    ['db/shop/favorites?tls=on&cert=client.crt', /cert and key/],
    ['db/shop/favorites?tls=on&ca=/no/such/file', /ca cannot be read: ENOENT/],
    [':secret@db/shop/favorites', /a password but no user/],
  ])('is not contacted with the URL cassandra://%s', async (url, message) => {
    await expect(open({}, `cassandra://${url}`)).rejects.toThrow(message);
    expect(table.opened).toBeNull();
  });

  it('is reached with the TLS settings of the URL', async () => {
    await open({}, 'cassandra://db/shop/favorites?tls=on&servername=nodes.test');
    expect(table.opened?.tls).toEqual({ serverName: 'nodes.test' });
  });

  it.each([
    [['device', 'regular', 'frozen<gadget>'], '', /the column "device" is of type frozen<gadget>/],
    [['rating', 'regular', 'int'], '', /choose with --table ratings or --table favorites/],
    [['rank', 'regular', 'int'], '--order dates', /--order has no effect/],
    [['other', 'regular', 'int'], '--column date=nope', /--column date=NAME/],
  ])('is not misread with the column %j and "%s"', async (column, options, message) => {
    table.columns = [...COLUMNS, column];
    const importing = imported('cassandra://db/shop/favorites', `--undated 2020-01-01 ${options}`, {
      openCql: async () => table,
    });
    await expect(importing).rejects.toThrow(message);
  });

  it('names the list that cannot be read', async () => {
    await expect(open({ undatedMs: undefined })).rejects.toThrow('the list of "8": the film "brazil" has no date');
    expect(table.isClosed).toBe(true);
  });
});
