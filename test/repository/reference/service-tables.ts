/** The tables of docs/reference/services.md. */
import {
  briefRetry,
  lateHedge,
  pageLookups,
  perRequest,
  serviceRead,
  shortLine,
  storeRead,
  storeWrite,
  tenPercentMore,
} from '@app/circuit';
import { PROTECTION_TABLE } from '../../../libs/services/src/testing/protection-table.js';
import { code, tableOf, type Tables } from './generated-tables.js';

const GUARDS = {
  direct: ['None', 'No'],
  none: ['None', 'No'],
  switch: ['None', 'Yes'],
  deadline: ['Deadline', 'Yes'],
  bulkhead: ['Deadline, concurrency limit', 'Yes'],
  circuit: ['All; a timeout ends the call', 'Yes'],
  'circuit-per-attempt': ['All; a timeout ends the attempt', 'Yes'],
};
const DEADLINES = { caller: "The caller's", none: 'None', early: 'Just before the timeout' };

export const serviceTables = (): Tables => ({
  protections: tableOf(
    [
      'Call',
      'Protection',
      'Fails while an operator holds the circuit open',
      'Hedged',
      'Deadline that the implementation receives',
    ],
    PROTECTION_TABLE.map(([call, , guard, mayHedge, deadline]) => [
      call,
      ...GUARDS[guard],
      mayHedge ? 'Yes' : 'No',
      DEADLINES[deadline],
    ]),
  ),
  'circuit presets': presetTable({ storeRead, storeWrite, serviceRead }),
  'operator presets': presetTable({ shortLine, briefRetry, lateHedge, tenPercentMore, pageLookups, RequestCache: perRequest }),
});

/** Presets with equal settings share a row. */
function presetTable(presets: Readonly<Record<string, object>>): string {
  const groups = Map.groupBy(Object.keys(presets), (name) => code(...settingsOf(presets[name]!, '')));
  const rows = [...groups].map(([settings, names]) => [code(...names), settings]);
  return tableOf(['Preset', 'Settings'], rows);
}

const settingsOf = (preset: object, prefix: string): string[] =>
  Object.entries(preset)
    .filter(([, value]) => typeof value !== 'function')
    .flatMap(([name, value]) => (value instanceof Object ? settingsOf(value, `${name}.`) : `${prefix}${name}: ${value}`));
