import { StoreModule } from '@app/store/module';
import { Module } from '@nestjs/common';
import { NodeFaults } from './node-faults.js';
import { NodeNetwork } from './node-network.js';
import { NodeSetup } from './node-setup.js';

@Module({ providers: [NodeNetwork, NodeFaults], exports: [NodeNetwork, NodeFaults] })
class NodePartsModule {}

/** Provides the node and its transport. Nest shuts this module down after the modules that import it. */
@Module({
  imports: [NodePartsModule, StoreModule.forRootAsync({ imports: [NodePartsModule], useClass: NodeSetup })],
  exports: [NodePartsModule, StoreModule],
})
export class NodeModule {}
