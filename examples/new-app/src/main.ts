import { runGateway } from '@triptych-queue/triptych/nest';
import { AppModule } from './app.module.js';

await runGateway(AppModule);
