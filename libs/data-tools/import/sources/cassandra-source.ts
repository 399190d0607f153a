/**
 * Reads lists from a Cassandra table that has the operator's own schema. The table is never written to. If a user has no films,
 * such a table has no partition for that user.
 */
import { type CqlSession, type CqlSessionOptions, type OpenCqlSession } from '@app/cassandra-store';
import type { Item } from '@app/contracts';
import { chunksOf } from '@app/list-store';
import { CassandraTable } from './cassandra-table.js';
import type { LiveOptions } from './file-options.js';
import { orderWithoutEffect } from './item-list.js';
import { type ItemRecord, recordOf } from './item-record.js';
import { liveItemsOf, type LiveLists, liveSource, type LiveSource } from './live-source.js';
import { located, quoted, SourceError } from './source-error.js';
import { malformedUrl, readUrl, tlsOf, type UrlForm } from './source-url.js';
import { rejectUnclearTable } from './table-choice.js';
import { timeZoneOf } from './time-zone.js';

const CQL_PORT = 9042;
const AT_ONCE = 8;
const FORM: UrlForm = {
  expected:
    'invalid Cassandra URL: expected cassandra://USER:PASSWORD@HOST:PORT/KEYSPACE/TABLE, ' +
    'with ?datacenter=NAME unless the data centre is datacenter1',
  parameters: ['datacenter', 'tls'],
  tlsSwitch: 'tls=on',
};

/**
 * @param url cassandra://user:password@host:port/keyspace/table?datacenter=NAME, with `tls=on` for TLS; never shown in messages
 * @throws SourceError if the table cannot be used
 */
export async function cassandraSource(url: string, options: LiveOptions, open: OpenCqlSession): Promise<LiveSource> {
  const { keyspace, table, connection } = placeOf(url);
  const session = await open(connection).catch((error: Error) => {
    throw new SourceError(`cannot reach Cassandra: ${error.message}`);
  });
  try {
    const content = await CassandraTable.open(session, keyspace, table, options.columns ?? {});
    if (options.table === undefined) rejectUnclearTable(`the table ${quoted(table)}`, content.columns);
    if (options.order !== undefined && content.columns.order !== undefined) throw orderWithoutEffect();
    return await liveSource(listsOf(session, content, table, options), options);
  } catch (error) {
    await session.close();
    throw error;
  }
}

function placeOf(text: string): { readonly keyspace: string; readonly table: string; readonly connection: CqlSessionOptions } {
  const url = readUrl(text, FORM);
  const { host, port = CQL_PORT, user, password, parameters } = url;
  const [keyspace = '', table = '', ...more] = url.path;
  if (keyspace === '' || table === '' || more.length > 0) throw malformedUrl(FORM);
  if (user === '' && password !== '') throw new SourceError('the URL has a password but no user');
  const tlsMode = parameters.get('tls') ?? 'off';
  if (tlsMode !== 'on' && tlsMode !== 'off') {
    throw new SourceError(`the URL parameter tls: expected on or off, not ${quoted(tlsMode)}`);
  }
  const tls = tlsOf(url, tlsMode === 'on', FORM);
  const connection: CqlSessionOptions = {
    contactPoints: [{ host, port }],
    datacenter: parameters.get('datacenter') ?? 'datacenter1',
    rack: '',
    ...(user !== '' && { credentials: { user, password } }),
    ...(tls && { tls }),
  };
  return { keyspace, table, connection };
}

function listsOf(session: CqlSession, content: CassandraTable, name: string, options: LiveOptions): LiveLists {
  const { table = 'favorites', order = 'dates' } = options;
  const recordOptions = { ...options, table, timeZone: timeZoneOf(options.timeZone) };
  async function readList(user: string): Promise<Item[]> {
    const texts = await content.filmsOf(user, options);
    const records = (): ItemRecord[] => texts.map((each, at) => recordOf(each, at + 1, recordOptions));
    const location = (): string => `the list of ${quoted(user)}`;
    return located(location, () => liveItemsOf(records(), { ...options, order }, 'row'));
  }
  return {
    table,
    reading: [content.reading],
    place: `the table ${quoted(name)}`,
    users: () => content.users(),
    async read(users) {
      const lists: Item[][] = [];
      for (const some of chunksOf(users, AT_ONCE)) lists.push(...(await Promise.all(some.map(readList))));
      return lists;
    },
    has: async (user) => (await content.filmsOf(user, { deleted: 'keep' })).length > 0,
    close: () => void session.close(),
  };
}
