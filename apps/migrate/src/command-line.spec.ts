import { expect, it } from 'vitest';
import { commandLineOf } from './command-line.js';
import { paceOf } from '@app/migration-control';

const read = (line: string) => commandLineOf(line.split(' ').filter(Boolean));

it.each([
  ['', 'status', ''],
  ['copy --once --rate 5 --data x', 'copy', ''],
  ['status --rate 5', 'status', ''],
  ['serve new --workers 2', 'serve', 'new'],
  ['from a.csv --once --column user=a --column film=b --table ratings --table ratings', 'from', 'a.csv'],
])('accepts "%s"', (line, verb, argument) => expect(read(line)).toMatchObject({ verb, argument }));

it.each([
  ['copy --table ratings', '--table is not an option of copy; it applies to from'],
  ['both on --writes 5%', '--writes is not an option of both; it applies to shadow'],
  ['from a.csv --dates day-first --dates month-first', '--dates is given twice: "day-first" and "month-first"'],
  ['from redis://x --once --follow', '--once and --follow cannot be used together'],
  ['copy new', 'usage: '],
  ['both', 'usage: '],
  ['from a.csv b.csv', 'usage: '],
  ['toString', 'usage: '],
])('rejects "%s"', (line, message) => expect(() => read(line)).toThrow(message));

it('rejects a third time in --between', () => expect(() => paceOf(undefined, '01:00-02:00-03:00')).toThrow('expected two times'));
