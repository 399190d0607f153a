import { type DynamicModule, Module } from '@nestjs/common';
import { clientOf } from '@app/services';
import { ListsModule } from '@app/nest/lists/lists.module';
import { ServicesModule } from '@app/nest/services/services.module';
import { EndpointsModule } from './endpoints.module.js';
import { exportsIn } from './own-endpoints.js';

/** Registers the endpoints, services and lists that the files in `TRIPTYCH_ENDPOINTS` export. */
@Module({})
export class EndpointFilesModule {
  /**
   * @param from the absolute path of a file or a directory
   * @throws ConfigurationError if a file cannot be loaded, or if no file exports an endpoint, a service or a list
   */
  static async load(from: string): Promise<DynamicModule> {
    const { endpoints, services, lists } = await exportsIn(from);
    const providers = services.map(({ declaration, implementation }) => ({
      service: clientOf(declaration),
      useValue: implementation,
    }));
    return {
      module: EndpointFilesModule,
      imports: [
        ServicesModule.forFeature(...providers),
        ListsModule.forFeature(...lists),
        EndpointsModule.forFeature(...endpoints),
      ],
    };
  }
}
