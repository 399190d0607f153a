import { Argument, Command } from '@commander-js/extra-typings';
import { connectCluster } from '@app/cluster-admin';
import { TLS_MODES } from '@app/environment';
import type { Context } from '../context.js';
import { dataOption } from '../options.js';

export const tls = (context: Context) =>
  new Command('tls')
    .summary('turn TLS between processes on or off')
    .description(
      'Changes the TLS mode of a running local cluster with rolling restarts. The cluster passes through the mode `optional`, in which processes accept connections with and without TLS.',
    )
    .addArgument(new Argument('<mode>', 'the new mode').choices(TLS_MODES))
    .addOption(dataOption())
    .action((mode, { data }) => connectCluster(data, context.environment).supervisor().changeTls({ mode }, context.output));
