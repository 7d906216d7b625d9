/** The types of `/roles` (wolfden-view's `role`), and of a draft's trial in the simulator. */
import type { SimulatorSchemas } from '../api/types';
import type { components } from '../../generated/openapi';

type Schemas = components['schemas'];

export type RoleDraft = Schemas['RoleDraft'];
export type ResourceDraft = Schemas['ResourceDraft'];
export type RoleChange = Schemas['RoleChange'];
export type RolePlan = Schemas['RolePlanView'];
export type RoleForm = Schemas['RoleFormView'];
export type Finding = Schemas['RoleFinding'];
export type Field = Schemas['FieldView'];
export type PropertyTable = Schemas['PropertyTableView'];

export type RoleTrial = SimulatorSchemas['RoleTrial'];
