import { Module } from '@nestjs/common';
import { ENDPOINTS } from '../endpoints/endpoints.js';
import { EndpointsModule } from '../endpoints/endpoints.module.js';

/** The home page and the other built-in endpoints, which are composed of several services. */
@Module({ imports: [EndpointsModule.forFeature(...ENDPOINTS)] })
export class HomeModule {}
