import { describe, expect, it } from 'vitest';
import { triptych } from '../testing/triptych.js';
import { requireNoApplications } from './migrate.js';

/** This directory holds no cluster, so a valid command line passes parsing and then fails with exit code 1. */
const NO_CLUSTER = import.meta.dirname;
const run = (line: string) => triptych(line.split(' '), { TRIPTYCH_DATA: NO_CLUSTER });

describe('migrate and import', () => {
  it.each([
    'migrate',
    'migrate --json',
    'migrate status --lists-per-second 5',
    `migrate copy --once --lists-per-second 0.5 --data ${NO_CLUSTER}`,
    `migrate --between 22:00-6:00 --data ${NO_CLUSTER} --workers 2 serve new --workers 2`,
    'migrate check --repair --json',
    'migrate shadow --writes 0% --reads 100%',
    'import a.csv --once --column user=a --column film=b --table ratings --table ratings',
  ])('accept "%s"', async (line) => {
    expect(await run(line)).toMatchObject({ code: 1, errors: [expect.stringContaining(NO_CLUSTER)] });
  });

  it.each([
    ['migrate copy --table ratings', "unknown option '--table'"],
    ['migrate both on --writes 5%', "unknown option '--writes'"],
    ['migrate copy new', 'too many arguments'],
    ['migrate both', "missing required argument 'state'"],
    ['migrate serve both', 'Allowed choices are new, old'],
    ['migrate toString', 'toString'],
    ['migrate --workers 2 copy --workers 3', '--workers is given twice: "2" and "3"'],
    ['migrate check --report a --report b', '--report is given twice: "a" and "b"'],
    ['migrate shadow --writes 101%', 'expected a percentage such as 5%'],
    ['migrate shadow --reads 5', 'expected a percentage such as 5%'],
    ...['0', '257', '1.5'].map((n) => [`migrate copy --workers ${n}`, 'expected a whole number from 1 to 256']),
    ...['0', 'fast'].map((n) => [`migrate copy --lists-per-second ${n}`, 'expected a positive number']),
    ...['22:00', '25:00-06:00', '1:60-06:00', '6:00-06:00', 'night', '01:00-02:00-03:00'].map((times) => [
      `migrate copy --between ${times}`,
      'expected two times of day',
    ]),
    ['import a.csv redis://:secret@127.0.0.1', 'expected one source, but got 2'],
    ['import a.csv --dates day-first --dates month-first', '--dates is given twice: "day-first" and "month-first"'],
    ['import redis://127.0.0.1 --once --follow', "'--once' cannot be used with option '--follow'"],
    ['import a.csv --follow', '--follow applies only to Redis and Cassandra'],
    ['import a.csv --table films', 'Allowed choices are favorites, bookmarks, ratings'],
    ['import a.csv --dates european', 'Allowed choices are day-first, month-first'],
    ['import a.csv --column customer=a', 'where FIELD is one of user, film, date, order, device, seconds, stars'],
    ['import a.csv --column user=a --column user=b', '--column user is given twice'],
    ['import a.csv --undated yesterday', '--undated "yesterday" is not a valid date'],
    ['import postgres://ann:secret@127.0.0.1/shop', 'postgres:// is not supported: expected a file, redis://'],
    ['import a.csv --key-pattern x', '--key-pattern applies only to Redis'],
    ['import redis://127.0.0.1 --order dates', '--order applies only to files and Cassandra'],
    ['import redis://127.0.0.1', 'in place of the user: --key-pattern favorites:{user}'],
  ])('reject "%s"', async (line, message) => {
    const { code, errors } = await run(line);
    expect([code, errors.join('\n')]).toEqual([2, expect.stringContaining(message)]);
    expect(errors.join('\n')).not.toContain('secret');
  });
});

it('an application blocks dual writes and a cutover toward Cassandra, but not toward the built-in engine', async () => {
  const cluster = { hasCredential: true, origin: {}, status: async () => ({ credentials: [{ application: 'shop' }] }) };
  const sides = { old: { engine: 'triptych' }, new: { engine: 'cassandra' } };
  const check = (serving: string, target?: 'old' | 'new') =>
    requireNoApplications(cluster as never, { sides, migration: { plan: { serving } } } as never, target);
  await expect(check('old')).rejects.toThrow('shop cannot follow');
  await expect(check('old', 'new')).rejects.toThrow('shop cannot follow');
  await check('new');
  await check('new', 'old');
});
