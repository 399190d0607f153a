/** Builds the summary of a row store that is tested without a node. */
import { nodeId } from '@app/contracts';
import { RowSummary, SUMMARY_SETTINGS, type RowSummaryPorts } from '../node/summary/row-summary.js';
import { BackgroundScheduler } from '../node/background/background-scheduler.js';

type Required = 'engine' | 'rows' | 'hasher' | 'hashKey' | 'clock';

/** Uses small steps, so that a scan of a few rows spans several event loop turns. */
export const summaryOf = (ports: Pick<RowSummaryPorts, Required> & Partial<RowSummaryPorts>): RowSummary =>
  new RowSummary(
    {
      self: nodeId('a1'),
      ring: () => null,
      countedTables: ['favorites'],
      hasVoteForAll: () => true,
      damagedRows: () => [],
      isAwaited: () => false,
      scheduler: new BackgroundScheduler(ports.clock),
      ...ports,
    },
    { ...SUMMARY_SETTINGS, stepBytes: 4_096 },
  );
