import { PROBLEMS } from '@app/http';
import { ERRORS, type ErrorCode } from '@app/contracts';
import { describe, expect, it } from 'vitest';
import { REASON_CODES } from '../../libs/contracts/src/reason-codes.js';
import { disagreements, readErrorTable, type ErrorRow } from './error-table.js';
import { readSource } from './source-tree.js';

const document = readSource('docs/reference/errors.md').text;
const code = Object.fromEntries(
  Object.entries(ERRORS).map(([name, facts]): [string, ErrorRow] => [
    name,
    { ...facts, status: PROBLEMS[name as ErrorCode].status },
  ]),
);

describe('docs/reference/errors.md', () => {
  it('has exactly one row for every error code, with the same facts as the source', () => {
    expect(readErrorTable(document).rows.size).toBe(Object.keys(ERRORS).length);
    expect(disagreements(document, code)).toEqual([]);
  });

  it('lists exactly the reason codes of the source', () => {
    const rows = document
      .split('## Reason codes')[1]!
      .split('\n')
      .filter((line) => /^\| [A-Z].*`/.test(line));
    const listed = rows.map((row) => [...row.matchAll(/`([a-z-]+)`/g)].map(([, reasonCode]) => reasonCode));
    expect(listed).toEqual(Object.values(REASON_CODES));
  });

  it('is wrong if it lacks a code, has an unknown or duplicate one, or an empty cell', () => {
    const row = (name: string, meaning = 'x') => `| \`${name}\` | ${meaning} | no | ignores | 400 | y |`;
    const real = { A: { applied: 'no', breaker: 'ignores', status: 400 } };
    expect(disagreements(row('A'), real)).toEqual([]);
    expect(disagreements('', real)).toEqual(['A: not documented']);
    expect(disagreements(`${row('A')}\n${row('B')}`, real)).toEqual(['B: no such code']);
    expect(disagreements(`${row('A')}\n${row('A')}`, real)).toEqual(['A: has two rows']);
    expect(disagreements(row('A', ''), real)).toEqual(['A: a row has six cells, none empty']);
  });

  it.each([
    ['applied', { applied: 'unknown', breaker: 'ignores', status: 400 }, 'A: applied is unknown, documented as no'],
    ['breaker', { applied: 'no', breaker: 'counts', status: 400 }, 'A: breaker is counts, documented as ignores'],
    ['status', { applied: 'no', breaker: 'ignores', status: 409 }, 'A: status is 409, documented as 400'],
  ])('is wrong if its column %s differs from the source', (_, row, fault) => {
    expect(disagreements('| `A` | x | no | ignores | 400 | y |', { A: row })).toEqual([fault]);
  });
});
