/** Entry point of a store node. */
import 'reflect-metadata';
import { PROCESS_VARIABLES } from '@app/environment';
import { disableFastApiCalls } from '@app/runtime';
import { answerHelp, usageOfProcess } from '@app/terminal';
import { runStoreNode } from './run-store-node.js';

answerHelp(usageOfProcess('Runs one store node.', PROCESS_VARIABLES.store));
disableFastApiCalls();
await runStoreNode(process.env);
