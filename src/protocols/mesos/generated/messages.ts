// Generated from mesos.proto by tools/mesos-types.ts. Do not edit.
import type { unknownFields } from '../protobuf.ts';

/** Bytes, in base64. */
export type Base64 = string;
/** A 64-bit integer: a number if that is exact, and a decimal string otherwise. */
export type Integer64 = number | string;
type Extensible = { readonly [unknownFields]?: Uint8Array };

export type Messages = {
  'scheduler.Call': SchedulerCall;
  'scheduler.Event': SchedulerEvent;
  'MasterInfo': MasterInfo;
  'Offer': Offer;
  'TaskInfo': TaskInfo;
  'TaskStatus': TaskStatus;
  'Resource': Resource;
};

export type SchedulerCallType = 'UNKNOWN' | 'SUBSCRIBE' | 'TEARDOWN' | 'ACCEPT' | 'DECLINE' | 'ACCEPT_INVERSE_OFFERS' | 'DECLINE_INVERSE_OFFERS' | 'REVIVE' | 'KILL' | 'SHUTDOWN' | 'ACKNOWLEDGE' | 'ACKNOWLEDGE_OPERATION_STATUS' | 'RECONCILE' | 'RECONCILE_OPERATIONS' | 'MESSAGE' | 'REQUEST' | 'SUPPRESS' | 'UPDATE_FRAMEWORK' | number;
export type SchedulerEventType = 'UNKNOWN' | 'SUBSCRIBED' | 'OFFERS' | 'INVERSE_OFFERS' | 'RESCIND' | 'RESCIND_INVERSE_OFFER' | 'UPDATE' | 'UPDATE_OPERATION_STATUS' | 'MESSAGE' | 'FAILURE' | 'ERROR' | 'HEARTBEAT' | number;
export type TaskState = 'TASK_STAGING' | 'TASK_STARTING' | 'TASK_RUNNING' | 'TASK_KILLING' | 'TASK_FINISHED' | 'TASK_FAILED' | 'TASK_KILLED' | 'TASK_ERROR' | 'TASK_LOST' | 'TASK_DROPPED' | 'TASK_UNREACHABLE' | 'TASK_GONE' | 'TASK_GONE_BY_OPERATOR' | 'TASK_UNKNOWN' | number;
export type TaskStatusSource = 'SOURCE_MASTER' | 'SOURCE_AGENT' | 'SOURCE_EXECUTOR' | number;
export type TaskStatusReason = 'REASON_COMMAND_EXECUTOR_FAILED' | 'REASON_CONTAINER_LAUNCH_FAILED' | 'REASON_CONTAINER_LIMITATION' | 'REASON_CONTAINER_LIMITATION_DISK' | 'REASON_CONTAINER_LIMITATION_MEMORY' | 'REASON_CONTAINER_PREEMPTED' | 'REASON_CONTAINER_UPDATE_FAILED' | 'REASON_MAX_COMPLETION_TIME_REACHED' | 'REASON_EXECUTOR_REGISTRATION_TIMEOUT' | 'REASON_EXECUTOR_REREGISTRATION_TIMEOUT' | 'REASON_EXECUTOR_TERMINATED' | 'REASON_EXECUTOR_UNREGISTERED' | 'REASON_FRAMEWORK_REMOVED' | 'REASON_GC_ERROR' | 'REASON_INVALID_FRAMEWORKID' | 'REASON_INVALID_OFFERS' | 'REASON_IO_SWITCHBOARD_EXITED' | 'REASON_MASTER_DISCONNECTED' | 'REASON_RECONCILIATION' | 'REASON_RESOURCES_UNKNOWN' | 'REASON_AGENT_DISCONNECTED' | 'REASON_AGENT_DRAINING' | 'REASON_AGENT_REMOVED' | 'REASON_AGENT_REMOVED_BY_OPERATOR' | 'REASON_AGENT_REREGISTERED' | 'REASON_AGENT_RESTARTED' | 'REASON_AGENT_UNKNOWN' | 'REASON_TASK_KILLED_DURING_LAUNCH' | 'REASON_TASK_CHECK_STATUS_UPDATED' | 'REASON_TASK_HEALTH_CHECK_STATUS_UPDATED' | 'REASON_TASK_GROUP_INVALID' | 'REASON_TASK_GROUP_UNAUTHORIZED' | 'REASON_TASK_INVALID' | 'REASON_TASK_UNAUTHORIZED' | 'REASON_TASK_UNKNOWN' | number;
export type ValueType = 'SCALAR' | 'RANGES' | 'SET' | 'TEXT' | number;
export type MasterInfoCapabilityType = 'UNKNOWN' | 'AGENT_UPDATE' | 'AGENT_DRAINING' | 'QUOTA_V2' | number;
export type ExecutorInfoType = 'UNKNOWN' | 'DEFAULT' | 'CUSTOM' | number;
export type ContainerInfoType = 'DOCKER' | 'MESOS' | number;
export type HealthCheckType = 'UNKNOWN' | 'COMMAND' | 'HTTP' | 'TCP' | number;
export type CheckInfoType = 'UNKNOWN' | 'COMMAND' | 'HTTP' | 'TCP' | number;
export type DiscoveryInfoVisibility = 'FRAMEWORK' | 'CLUSTER' | 'EXTERNAL' | number;
export type ResourceReservationInfoType = 'UNKNOWN' | 'STATIC' | 'DYNAMIC' | number;
export type OfferOperationType = 'UNKNOWN' | 'LAUNCH' | 'LAUNCH_GROUP' | 'RESERVE' | 'UNRESERVE' | 'CREATE' | 'DESTROY' | 'GROW_VOLUME' | 'SHRINK_VOLUME' | 'CREATE_DISK' | 'DESTROY_DISK' | number;
export type OperationState = 'OPERATION_UNSUPPORTED' | 'OPERATION_PENDING' | 'OPERATION_FINISHED' | 'OPERATION_FAILED' | 'OPERATION_ERROR' | 'OPERATION_DROPPED' | 'OPERATION_UNREACHABLE' | 'OPERATION_GONE_BY_OPERATOR' | 'OPERATION_RECOVERING' | 'OPERATION_UNKNOWN' | number;
export type VolumeMode = 'RW' | 'RO' | number;
export type ContainerInfoDockerInfoNetwork = 'HOST' | 'BRIDGE' | 'NONE' | 'USER' | number;
export type LinuxInfoIpcMode = 'UNKNOWN' | 'PRIVATE' | 'SHARE_PARENT' | number;
export type NetworkInfoProtocol = 'IPv4' | 'IPv6' | number;
export type ResourceDiskInfoSourceType = 'UNKNOWN' | 'PATH' | 'MOUNT' | 'BLOCK' | 'RAW' | number;
export type FrameworkInfoCapabilityType = 'UNKNOWN' | 'REVOCABLE_RESOURCES' | 'TASK_KILLING_STATE' | 'GPU_RESOURCES' | 'SHARED_RESOURCES' | 'PARTITION_AWARE' | 'MULTI_ROLE' | 'RESERVATION_REFINEMENT' | 'REGION_AWARE' | number;
export type EnvironmentVariableType = 'UNKNOWN' | 'VALUE' | 'SECRET' | number;
export type ImageType = 'APPC' | 'DOCKER' | number;
export type VolumeSourceType = 'UNKNOWN' | 'DOCKER_VOLUME' | 'HOST_PATH' | 'SANDBOX_PATH' | 'SECRET' | 'CSI_VOLUME' | number;
export type CapabilityInfoCapability = 'UNKNOWN' | 'CHOWN' | 'DAC_OVERRIDE' | 'DAC_READ_SEARCH' | 'FOWNER' | 'FSETID' | 'KILL' | 'SETGID' | 'SETUID' | 'SETPCAP' | 'LINUX_IMMUTABLE' | 'NET_BIND_SERVICE' | 'NET_BROADCAST' | 'NET_ADMIN' | 'NET_RAW' | 'IPC_LOCK' | 'IPC_OWNER' | 'SYS_MODULE' | 'SYS_RAWIO' | 'SYS_CHROOT' | 'SYS_PTRACE' | 'SYS_PACCT' | 'SYS_ADMIN' | 'SYS_BOOT' | 'SYS_NICE' | 'SYS_RESOURCE' | 'SYS_TIME' | 'SYS_TTY_CONFIG' | 'MKNOD' | 'LEASE' | 'AUDIT_WRITE' | 'AUDIT_CONTROL' | 'SETFCAP' | 'MAC_OVERRIDE' | 'MAC_ADMIN' | 'SYSLOG' | 'WAKE_ALARM' | 'BLOCK_SUSPEND' | 'AUDIT_READ' | 'PERFMON' | 'BPF' | 'CHECKPOINT_RESTORE' | number;
export type RLimitInfoRLimitType = 'UNKNOWN' | 'RLMT_AS' | 'RLMT_CORE' | 'RLMT_CPU' | 'RLMT_DATA' | 'RLMT_FSIZE' | 'RLMT_LOCKS' | 'RLMT_MEMLOCK' | 'RLMT_MSGQUEUE' | 'RLMT_NICE' | 'RLMT_NOFILE' | 'RLMT_NPROC' | 'RLMT_RSS' | 'RLMT_RTPRIO' | 'RLMT_RTTIME' | 'RLMT_SIGPENDING' | 'RLMT_STACK' | number;
export type SecretType = 'UNKNOWN' | 'REFERENCE' | 'VALUE' | number;
export type VolumeSourceSandboxPathType = 'UNKNOWN' | 'SELF' | 'PARENT' | number;
export type MountPropagationMode = 'UNKNOWN' | 'HOST_TO_CONTAINER' | 'BIDIRECTIONAL' | number;
export type SchedulerAttributeConstraintSelectorPseudoattributeType = 'UNKNOWN' | 'HOSTNAME' | 'REGION' | 'ZONE' | number;
export type VolumeSourceCSIVolumeVolumeCapabilityAccessModeMode = 'UNKNOWN' | 'SINGLE_NODE_WRITER' | 'SINGLE_NODE_READER_ONLY' | 'MULTI_NODE_READER_ONLY' | 'MULTI_NODE_SINGLE_WRITER' | 'MULTI_NODE_MULTI_WRITER' | number;

export type SchedulerCall = Extensible & {
  readonly framework_id?: FrameworkID;
  readonly type?: SchedulerCallType;
  readonly subscribe?: SchedulerCallSubscribe;
  readonly accept?: SchedulerCallAccept;
  readonly decline?: SchedulerCallDecline;
  readonly accept_inverse_offers?: SchedulerCallAcceptInverseOffers;
  readonly decline_inverse_offers?: SchedulerCallDeclineInverseOffers;
  readonly revive?: SchedulerCallRevive;
  readonly kill?: SchedulerCallKill;
  readonly shutdown?: SchedulerCallShutdown;
  readonly acknowledge?: SchedulerCallAcknowledge;
  readonly acknowledge_operation_status?: SchedulerCallAcknowledgeOperationStatus;
  readonly reconcile?: SchedulerCallReconcile;
  readonly reconcile_operations?: SchedulerCallReconcileOperations;
  readonly message?: SchedulerCallMessage;
  readonly request?: SchedulerCallRequest;
  readonly suppress?: SchedulerCallSuppress;
  readonly update_framework?: SchedulerCallUpdateFramework;
};
export type SchedulerCallSubscribe = Extensible & {
  readonly framework_info: FrameworkInfo;
  readonly suppressed_roles?: readonly string[];
  readonly offer_constraints?: SchedulerOfferConstraints;
};
export type SchedulerCallAccept = Extensible & {
  readonly offer_ids?: readonly OfferID[];
  readonly operations?: readonly OfferOperation[];
  readonly filters?: Filters;
};
export type SchedulerCallDecline = Extensible & {
  readonly offer_ids?: readonly OfferID[];
  readonly filters?: Filters;
};
export type SchedulerCallAcceptInverseOffers = Extensible & {
  readonly inverse_offer_ids?: readonly OfferID[];
  readonly filters?: Filters;
};
export type SchedulerCallDeclineInverseOffers = Extensible & {
  readonly inverse_offer_ids?: readonly OfferID[];
  readonly filters?: Filters;
};
export type SchedulerCallRevive = Extensible & {
  readonly roles?: readonly string[];
};
export type SchedulerCallKill = Extensible & {
  readonly task_id: TaskID;
  readonly agent_id?: AgentID;
  readonly kill_policy?: KillPolicy;
};
export type SchedulerCallShutdown = Extensible & {
  readonly executor_id: ExecutorID;
  readonly agent_id: AgentID;
};
export type SchedulerCallAcknowledge = Extensible & {
  readonly agent_id: AgentID;
  readonly task_id: TaskID;
  readonly uuid: Base64;
};
export type SchedulerCallAcknowledgeOperationStatus = Extensible & {
  readonly agent_id?: AgentID;
  readonly resource_provider_id?: ResourceProviderID;
  readonly uuid: Base64;
  readonly operation_id: OperationID;
};
export type SchedulerCallReconcile = Extensible & {
  readonly tasks?: readonly SchedulerCallReconcileTask[];
};
export type SchedulerCallReconcileTask = Extensible & {
  readonly task_id: TaskID;
  readonly agent_id?: AgentID;
};
export type SchedulerCallReconcileOperations = Extensible & {
  readonly operations?: readonly SchedulerCallReconcileOperationsOperation[];
};
export type SchedulerCallReconcileOperationsOperation = Extensible & {
  readonly operation_id: OperationID;
  readonly agent_id?: AgentID;
  readonly resource_provider_id?: ResourceProviderID;
};
export type SchedulerCallMessage = Extensible & {
  readonly agent_id: AgentID;
  readonly executor_id: ExecutorID;
  readonly data: Base64;
};
export type SchedulerCallRequest = Extensible & {
  readonly requests?: readonly Request[];
};
export type SchedulerCallSuppress = Extensible & {
  readonly roles?: readonly string[];
};
export type SchedulerCallUpdateFramework = Extensible & {
  readonly framework_info: FrameworkInfo;
  readonly suppressed_roles?: readonly string[];
  readonly offer_constraints?: SchedulerOfferConstraints;
};
export type SchedulerOfferConstraints = Extensible & {
  readonly role_constraints?: { readonly [key: string]: SchedulerOfferConstraintsRoleConstraints };
};
export type SchedulerOfferConstraintsRoleConstraints = Extensible & {
  readonly groups?: readonly SchedulerOfferConstraintsRoleConstraintsGroup[];
};
export type SchedulerOfferConstraintsRoleConstraintsGroup = Extensible & {
  readonly attribute_constraints?: readonly SchedulerAttributeConstraint[];
};
export type SchedulerAttributeConstraint = Extensible & {
  readonly selector: SchedulerAttributeConstraintSelector;
  readonly predicate: SchedulerAttributeConstraintPredicate;
};
export type SchedulerAttributeConstraintSelector = Extensible & {
  readonly pseudoattribute_type?: SchedulerAttributeConstraintSelectorPseudoattributeType;
  readonly attribute_name?: string;
};
export type SchedulerAttributeConstraintPredicate = Extensible & {
  readonly exists?: SchedulerAttributeConstraintPredicateExists;
  readonly not_exists?: SchedulerAttributeConstraintPredicateNotExists;
  readonly text_equals?: SchedulerAttributeConstraintPredicateTextEquals;
  readonly text_not_equals?: SchedulerAttributeConstraintPredicateTextNotEquals;
  readonly text_matches?: SchedulerAttributeConstraintPredicateTextMatches;
  readonly text_not_matches?: SchedulerAttributeConstraintPredicateTextNotMatches;
};
export type SchedulerAttributeConstraintPredicateExists = Extensible;
export type SchedulerAttributeConstraintPredicateNotExists = Extensible;
export type SchedulerAttributeConstraintPredicateTextEquals = Extensible & {
  readonly value: string;
};
export type SchedulerAttributeConstraintPredicateTextNotEquals = Extensible & {
  readonly value: string;
};
export type SchedulerAttributeConstraintPredicateTextMatches = Extensible & {
  readonly regex: string;
};
export type SchedulerAttributeConstraintPredicateTextNotMatches = Extensible & {
  readonly regex: string;
};
export type SchedulerEvent = Extensible & {
  readonly type?: SchedulerEventType;
  readonly subscribed?: SchedulerEventSubscribed;
  readonly offers?: SchedulerEventOffers;
  readonly inverse_offers?: SchedulerEventInverseOffers;
  readonly rescind?: SchedulerEventRescind;
  readonly rescind_inverse_offer?: SchedulerEventRescindInverseOffer;
  readonly update?: SchedulerEventUpdate;
  readonly update_operation_status?: SchedulerEventUpdateOperationStatus;
  readonly message?: SchedulerEventMessage;
  readonly failure?: SchedulerEventFailure;
  readonly error?: SchedulerEventError;
};
export type SchedulerEventSubscribed = Extensible & {
  readonly framework_id: FrameworkID;
  readonly heartbeat_interval_seconds?: number;
  readonly master_info?: MasterInfo;
};
export type SchedulerEventOffers = Extensible & {
  readonly offers?: readonly Offer[];
};
export type SchedulerEventInverseOffers = Extensible & {
  readonly inverse_offers?: readonly InverseOffer[];
};
export type SchedulerEventRescind = Extensible & {
  readonly offer_id: OfferID;
};
export type SchedulerEventRescindInverseOffer = Extensible & {
  readonly inverse_offer_id: OfferID;
};
export type SchedulerEventUpdate = Extensible & {
  readonly status: TaskStatus;
};
export type SchedulerEventUpdateOperationStatus = Extensible & {
  readonly status: OperationStatus;
};
export type SchedulerEventMessage = Extensible & {
  readonly agent_id: AgentID;
  readonly executor_id: ExecutorID;
  readonly data: Base64;
};
export type SchedulerEventFailure = Extensible & {
  readonly agent_id?: AgentID;
  readonly executor_id?: ExecutorID;
  readonly status?: number;
};
export type SchedulerEventError = Extensible & {
  readonly message: string;
};
export type FrameworkID = Extensible & {
  readonly value: string;
};
export type FrameworkInfo = Extensible & {
  readonly user: string;
  readonly name: string;
  readonly id?: FrameworkID;
  readonly failover_timeout?: number;
  readonly checkpoint?: boolean;
  readonly role?: string;
  readonly roles?: readonly string[];
  readonly hostname?: string;
  readonly principal?: string;
  readonly webui_url?: string;
  readonly capabilities?: readonly FrameworkInfoCapability[];
  readonly labels?: Labels;
  readonly offer_filters?: { readonly [key: string]: OfferFilters };
};
export type FrameworkInfoCapability = Extensible & {
  readonly type?: FrameworkInfoCapabilityType;
};
export type Labels = Extensible & {
  readonly labels?: readonly Label[];
};
export type Label = Extensible & {
  readonly key: string;
  readonly value?: string;
};
export type OfferFilters = Extensible & {
  readonly min_allocatable_resources?: OfferFiltersMinAllocatableResources;
};
export type OfferFiltersMinAllocatableResources = Extensible & {
  readonly quantities?: readonly OfferFiltersResourceQuantities[];
};
export type OfferFiltersResourceQuantities = Extensible & {
  readonly quantities?: { readonly [key: string]: ValueScalar };
};
export type ValueScalar = Extensible & {
  readonly value: number;
};
export type ValueRanges = Extensible & {
  readonly range?: readonly ValueRange[];
};
export type ValueRange = Extensible & {
  readonly begin: Integer64;
  readonly end: Integer64;
};
export type ValueSet = Extensible & {
  readonly item?: readonly string[];
};
export type ValueText = Extensible & {
  readonly value: string;
};
export type OfferID = Extensible & {
  readonly value: string;
};
export type Offer = Extensible & {
  readonly id: OfferID;
  readonly framework_id: FrameworkID;
  readonly agent_id: AgentID;
  readonly hostname: string;
  readonly url?: URL;
  readonly domain?: DomainInfo;
  readonly resources?: readonly Resource[];
  readonly attributes?: readonly Attribute[];
  readonly executor_ids?: readonly ExecutorID[];
  readonly unavailability?: Unavailability;
  readonly allocation_info?: ResourceAllocationInfo;
};
export type OfferOperation = Extensible & {
  readonly type?: OfferOperationType;
  readonly id?: OperationID;
  readonly launch?: OfferOperationLaunch;
  readonly launch_group?: OfferOperationLaunchGroup;
  readonly reserve?: OfferOperationReserve;
  readonly unreserve?: OfferOperationUnreserve;
  readonly create?: OfferOperationCreate;
  readonly destroy?: OfferOperationDestroy;
  readonly grow_volume?: OfferOperationGrowVolume;
  readonly shrink_volume?: OfferOperationShrinkVolume;
  readonly create_disk?: OfferOperationCreateDisk;
  readonly destroy_disk?: OfferOperationDestroyDisk;
};
export type OfferOperationLaunch = Extensible & {
  readonly task_infos?: readonly TaskInfo[];
};
export type OfferOperationLaunchGroup = Extensible & {
  readonly executor: ExecutorInfo;
  readonly task_group: TaskGroupInfo;
};
export type OfferOperationReserve = Extensible & {
  readonly source?: readonly Resource[];
  readonly resources?: readonly Resource[];
};
export type OfferOperationUnreserve = Extensible & {
  readonly resources?: readonly Resource[];
};
export type OfferOperationCreate = Extensible & {
  readonly volumes?: readonly Resource[];
};
export type OfferOperationDestroy = Extensible & {
  readonly volumes?: readonly Resource[];
};
export type OfferOperationGrowVolume = Extensible & {
  readonly volume: Resource;
  readonly addition: Resource;
};
export type OfferOperationShrinkVolume = Extensible & {
  readonly volume: Resource;
  readonly subtract: ValueScalar;
};
export type OfferOperationCreateDisk = Extensible & {
  readonly source: Resource;
  readonly target_type: ResourceDiskInfoSourceType;
  readonly target_profile?: string;
};
export type OfferOperationDestroyDisk = Extensible & {
  readonly source: Resource;
};
export type OperationID = Extensible & {
  readonly value: string;
};
export type TaskInfo = Extensible & {
  readonly name: string;
  readonly task_id: TaskID;
  readonly agent_id: AgentID;
  readonly resources?: readonly Resource[];
  readonly executor?: ExecutorInfo;
  readonly command?: CommandInfo;
  readonly container?: ContainerInfo;
  readonly health_check?: HealthCheck;
  readonly check?: CheckInfo;
  readonly kill_policy?: KillPolicy;
  readonly data?: Base64;
  readonly labels?: Labels;
  readonly discovery?: DiscoveryInfo;
  readonly max_completion_time?: DurationInfo;
  readonly limits?: { readonly [key: string]: ValueScalar };
};
export type TaskID = Extensible & {
  readonly value: string;
};
export type AgentID = Extensible & {
  readonly value: string;
};
export type Resource = Extensible & {
  readonly provider_id?: ResourceProviderID;
  readonly name: string;
  readonly type: ValueType;
  readonly scalar?: ValueScalar;
  readonly ranges?: ValueRanges;
  readonly set?: ValueSet;
  readonly role?: string;
  readonly allocation_info?: ResourceAllocationInfo;
  readonly reservation?: ResourceReservationInfo;
  readonly reservations?: readonly ResourceReservationInfo[];
  readonly disk?: ResourceDiskInfo;
  readonly revocable?: ResourceRevocableInfo;
  readonly shared?: ResourceSharedInfo;
};
export type ResourceAllocationInfo = Extensible & {
  readonly role?: string;
};
export type ResourceReservationInfo = Extensible & {
  readonly type?: ResourceReservationInfoType;
  readonly role?: string;
  readonly principal?: string;
  readonly labels?: Labels;
};
export type ResourceDiskInfo = Extensible & {
  readonly persistence?: ResourceDiskInfoPersistence;
  readonly volume?: Volume;
  readonly source?: ResourceDiskInfoSource;
};
export type ResourceDiskInfoPersistence = Extensible & {
  readonly id: string;
  readonly principal?: string;
};
export type ResourceDiskInfoSource = Extensible & {
  readonly type: ResourceDiskInfoSourceType;
  readonly path?: ResourceDiskInfoSourcePath;
  readonly mount?: ResourceDiskInfoSourceMount;
  readonly vendor?: string;
  readonly id?: string;
  readonly metadata?: Labels;
  readonly profile?: string;
};
export type ResourceDiskInfoSourcePath = Extensible & {
  readonly root?: string;
};
export type ResourceDiskInfoSourceMount = Extensible & {
  readonly root?: string;
};
export type ResourceRevocableInfo = Extensible;
export type ResourceSharedInfo = Extensible;
export type ResourceProviderID = Extensible & {
  readonly value: string;
};
export type Volume = Extensible & {
  readonly mode: VolumeMode;
  readonly container_path: string;
  readonly host_path?: string;
  readonly image?: Image;
  readonly source?: VolumeSource;
};
export type VolumeSource = Extensible & {
  readonly type?: VolumeSourceType;
  readonly docker_volume?: VolumeSourceDockerVolume;
  readonly host_path?: VolumeSourceHostPath;
  readonly sandbox_path?: VolumeSourceSandboxPath;
  readonly secret?: Secret;
  readonly csi_volume?: VolumeSourceCSIVolume;
};
export type VolumeSourceDockerVolume = Extensible & {
  readonly driver?: string;
  readonly name: string;
  readonly driver_options?: Parameters;
};
export type VolumeSourceHostPath = Extensible & {
  readonly path: string;
  readonly mount_propagation?: MountPropagation;
};
export type VolumeSourceSandboxPath = Extensible & {
  readonly type?: VolumeSourceSandboxPathType;
  readonly path: string;
};
export type VolumeSourceCSIVolume = Extensible & {
  readonly plugin_name: string;
  readonly static_provisioning?: VolumeSourceCSIVolumeStaticProvisioning;
};
export type VolumeSourceCSIVolumeStaticProvisioning = Extensible & {
  readonly volume_id: string;
  readonly volume_capability: VolumeSourceCSIVolumeVolumeCapability;
  readonly node_stage_secrets?: { readonly [key: string]: Secret };
  readonly node_publish_secrets?: { readonly [key: string]: Secret };
  readonly volume_context?: { readonly [key: string]: string };
};
export type VolumeSourceCSIVolumeVolumeCapability = Extensible & {
  readonly block?: VolumeSourceCSIVolumeVolumeCapabilityBlockVolume;
  readonly mount?: VolumeSourceCSIVolumeVolumeCapabilityMountVolume;
  readonly access_mode: VolumeSourceCSIVolumeVolumeCapabilityAccessMode;
};
export type VolumeSourceCSIVolumeVolumeCapabilityBlockVolume = Extensible;
export type VolumeSourceCSIVolumeVolumeCapabilityMountVolume = Extensible & {
  readonly fs_type?: string;
  readonly mount_flags?: readonly string[];
};
export type VolumeSourceCSIVolumeVolumeCapabilityAccessMode = Extensible & {
  readonly mode: VolumeSourceCSIVolumeVolumeCapabilityAccessModeMode;
};
export type Image = Extensible & {
  readonly type: ImageType;
  readonly appc?: ImageAppc;
  readonly docker?: ImageDocker;
  readonly cached?: boolean;
};
export type ImageAppc = Extensible & {
  readonly name: string;
  readonly id?: string;
  readonly labels?: Labels;
};
export type ImageDocker = Extensible & {
  readonly name: string;
  readonly credential?: Credential;
  readonly config?: Secret;
};
export type Credential = Extensible & {
  readonly principal: string;
  readonly secret?: string;
};
export type Secret = Extensible & {
  readonly type?: SecretType;
  readonly reference?: SecretReference;
  readonly value?: SecretValue;
};
export type SecretReference = Extensible & {
  readonly name: string;
  readonly key?: string;
};
export type SecretValue = Extensible & {
  readonly data: Base64;
};
export type Parameters = Extensible & {
  readonly parameter?: readonly Parameter[];
};
export type Parameter = Extensible & {
  readonly key: string;
  readonly value: string;
};
export type MountPropagation = Extensible & {
  readonly mode?: MountPropagationMode;
};
export type ExecutorInfo = Extensible & {
  readonly type?: ExecutorInfoType;
  readonly executor_id: ExecutorID;
  readonly framework_id?: FrameworkID;
  readonly command?: CommandInfo;
  readonly container?: ContainerInfo;
  readonly resources?: readonly Resource[];
  readonly name?: string;
  readonly source?: string;
  readonly data?: Base64;
  readonly discovery?: DiscoveryInfo;
  readonly shutdown_grace_period?: DurationInfo;
  readonly labels?: Labels;
};
export type ExecutorID = Extensible & {
  readonly value: string;
};
export type CommandInfo = Extensible & {
  readonly uris?: readonly CommandInfoURI[];
  readonly environment?: Environment;
  readonly shell?: boolean;
  readonly value?: string;
  readonly arguments?: readonly string[];
  readonly user?: string;
};
export type CommandInfoURI = Extensible & {
  readonly value: string;
  readonly executable?: boolean;
  readonly extract?: boolean;
  readonly cache?: boolean;
  readonly output_file?: string;
};
export type Environment = Extensible & {
  readonly variables?: readonly EnvironmentVariable[];
};
export type EnvironmentVariable = Extensible & {
  readonly name: string;
  readonly type?: EnvironmentVariableType;
  readonly value?: string;
  readonly secret?: Secret;
};
export type ContainerInfo = Extensible & {
  readonly type: ContainerInfoType;
  readonly volumes?: readonly Volume[];
  readonly hostname?: string;
  readonly docker?: ContainerInfoDockerInfo;
  readonly mesos?: ContainerInfoMesosInfo;
  readonly network_infos?: readonly NetworkInfo[];
  readonly linux_info?: LinuxInfo;
  readonly rlimit_info?: RLimitInfo;
  readonly tty_info?: TTYInfo;
};
export type ContainerInfoDockerInfo = Extensible & {
  readonly image: string;
  readonly network?: ContainerInfoDockerInfoNetwork;
  readonly port_mappings?: readonly ContainerInfoDockerInfoPortMapping[];
  readonly privileged?: boolean;
  readonly parameters?: readonly Parameter[];
  readonly force_pull_image?: boolean;
  readonly volume_driver?: string;
};
export type ContainerInfoDockerInfoPortMapping = Extensible & {
  readonly host_port: number;
  readonly container_port: number;
  readonly protocol?: string;
};
export type ContainerInfoMesosInfo = Extensible & {
  readonly image?: Image;
};
export type NetworkInfo = Extensible & {
  readonly ip_addresses?: readonly NetworkInfoIPAddress[];
  readonly name?: string;
  readonly groups?: readonly string[];
  readonly labels?: Labels;
  readonly port_mappings?: readonly NetworkInfoPortMapping[];
};
export type NetworkInfoIPAddress = Extensible & {
  readonly protocol?: NetworkInfoProtocol;
  readonly ip_address?: string;
};
export type NetworkInfoPortMapping = Extensible & {
  readonly host_port: number;
  readonly container_port: number;
  readonly protocol?: string;
};
export type LinuxInfo = Extensible & {
  readonly capability_info?: CapabilityInfo;
  readonly bounding_capabilities?: CapabilityInfo;
  readonly effective_capabilities?: CapabilityInfo;
  readonly share_pid_namespace?: boolean;
  readonly seccomp?: SeccompInfo;
  readonly ipc_mode?: LinuxInfoIpcMode;
  readonly shm_size?: number;
  readonly share_cgroups?: boolean;
};
export type CapabilityInfo = Extensible & {
  readonly capabilities?: readonly CapabilityInfoCapability[];
};
export type SeccompInfo = Extensible & {
  readonly profile_name?: string;
  readonly unconfined?: boolean;
};
export type RLimitInfo = Extensible & {
  readonly rlimits?: readonly RLimitInfoRLimit[];
};
export type RLimitInfoRLimit = Extensible & {
  readonly type?: RLimitInfoRLimitType;
  readonly hard?: Integer64;
  readonly soft?: Integer64;
};
export type TTYInfo = Extensible & {
  readonly window_size?: TTYInfoWindowSize;
};
export type TTYInfoWindowSize = Extensible & {
  readonly rows: number;
  readonly columns: number;
};
export type DiscoveryInfo = Extensible & {
  readonly visibility: DiscoveryInfoVisibility;
  readonly name?: string;
  readonly environment?: string;
  readonly location?: string;
  readonly version?: string;
  readonly ports?: Ports;
  readonly labels?: Labels;
};
export type Ports = Extensible & {
  readonly ports?: readonly Port[];
};
export type Port = Extensible & {
  readonly number: number;
  readonly name?: string;
  readonly protocol?: string;
  readonly visibility?: DiscoveryInfoVisibility;
  readonly labels?: Labels;
};
export type DurationInfo = Extensible & {
  readonly nanoseconds: Integer64;
};
export type HealthCheck = Extensible & {
  readonly delay_seconds?: number;
  readonly interval_seconds?: number;
  readonly timeout_seconds?: number;
  readonly consecutive_failures?: number;
  readonly grace_period_seconds?: number;
  readonly type?: HealthCheckType;
  readonly command?: CommandInfo;
  readonly http?: HealthCheckHTTPCheckInfo;
  readonly tcp?: HealthCheckTCPCheckInfo;
};
export type HealthCheckHTTPCheckInfo = Extensible & {
  readonly protocol?: NetworkInfoProtocol;
  readonly scheme?: string;
  readonly port: number;
  readonly path?: string;
  readonly statuses?: readonly number[];
};
export type HealthCheckTCPCheckInfo = Extensible & {
  readonly protocol?: NetworkInfoProtocol;
  readonly port: number;
};
export type CheckInfo = Extensible & {
  readonly type?: CheckInfoType;
  readonly command?: CheckInfoCommand;
  readonly http?: CheckInfoHttp;
  readonly tcp?: CheckInfoTcp;
  readonly delay_seconds?: number;
  readonly interval_seconds?: number;
  readonly timeout_seconds?: number;
};
export type CheckInfoCommand = Extensible & {
  readonly command: CommandInfo;
};
export type CheckInfoHttp = Extensible & {
  readonly port: number;
  readonly path?: string;
};
export type CheckInfoTcp = Extensible & {
  readonly port: number;
};
export type KillPolicy = Extensible & {
  readonly grace_period?: DurationInfo;
};
export type TaskGroupInfo = Extensible & {
  readonly tasks?: readonly TaskInfo[];
};
export type Filters = Extensible & {
  readonly refuse_seconds?: number;
};
export type Request = Extensible & {
  readonly agent_id?: AgentID;
  readonly resources?: readonly Resource[];
};
export type MasterInfo = Extensible & {
  readonly id: string;
  readonly ip: number;
  readonly port: number;
  readonly pid?: string;
  readonly hostname?: string;
  readonly version?: string;
  readonly address?: Address;
  readonly domain?: DomainInfo;
  readonly capabilities?: readonly MasterInfoCapability[];
};
export type MasterInfoCapability = Extensible & {
  readonly type?: MasterInfoCapabilityType;
};
export type Address = Extensible & {
  readonly hostname?: string;
  readonly ip?: string;
  readonly port: number;
};
export type DomainInfo = Extensible & {
  readonly fault_domain?: DomainInfoFaultDomain;
};
export type DomainInfoFaultDomain = Extensible & {
  readonly region: DomainInfoFaultDomainRegionInfo;
  readonly zone: DomainInfoFaultDomainZoneInfo;
};
export type DomainInfoFaultDomainRegionInfo = Extensible & {
  readonly name: string;
};
export type DomainInfoFaultDomainZoneInfo = Extensible & {
  readonly name: string;
};
export type URL = Extensible & {
  readonly scheme: string;
  readonly address: Address;
  readonly path?: string;
  readonly query?: readonly Parameter[];
  readonly fragment?: string;
};
export type Attribute = Extensible & {
  readonly name: string;
  readonly type: ValueType;
  readonly scalar?: ValueScalar;
  readonly ranges?: ValueRanges;
  readonly set?: ValueSet;
  readonly text?: ValueText;
};
export type Unavailability = Extensible & {
  readonly start: TimeInfo;
  readonly duration?: DurationInfo;
};
export type TimeInfo = Extensible & {
  readonly nanoseconds: Integer64;
};
export type InverseOffer = Extensible & {
  readonly id: OfferID;
  readonly url?: URL;
  readonly framework_id: FrameworkID;
  readonly agent_id?: AgentID;
  readonly unavailability: Unavailability;
  readonly resources?: readonly Resource[];
};
export type TaskStatus = Extensible & {
  readonly task_id: TaskID;
  readonly state: TaskState;
  readonly message?: string;
  readonly source?: TaskStatusSource;
  readonly reason?: TaskStatusReason;
  readonly data?: Base64;
  readonly agent_id?: AgentID;
  readonly executor_id?: ExecutorID;
  readonly timestamp?: number;
  readonly uuid?: Base64;
  readonly healthy?: boolean;
  readonly check_status?: CheckStatusInfo;
  readonly labels?: Labels;
  readonly container_status?: ContainerStatus;
  readonly unreachable_time?: TimeInfo;
  readonly limitation?: TaskResourceLimitation;
};
export type CheckStatusInfo = Extensible & {
  readonly type?: CheckInfoType;
  readonly command?: CheckStatusInfoCommand;
  readonly http?: CheckStatusInfoHttp;
  readonly tcp?: CheckStatusInfoTcp;
};
export type CheckStatusInfoCommand = Extensible & {
  readonly exit_code?: number;
};
export type CheckStatusInfoHttp = Extensible & {
  readonly status_code?: number;
};
export type CheckStatusInfoTcp = Extensible & {
  readonly succeeded?: boolean;
};
export type ContainerStatus = Extensible & {
  readonly container_id?: ContainerID;
  readonly network_infos?: readonly NetworkInfo[];
  readonly cgroup_info?: CgroupInfo;
  readonly executor_pid?: number;
};
export type ContainerID = Extensible & {
  readonly value: string;
  readonly parent?: ContainerID;
};
export type CgroupInfo = Extensible & {
  readonly net_cls?: CgroupInfoNetCls;
};
export type CgroupInfoNetCls = Extensible & {
  readonly classid?: number;
};
export type TaskResourceLimitation = Extensible & {
  readonly resources?: readonly Resource[];
};
export type OperationStatus = Extensible & {
  readonly operation_id?: OperationID;
  readonly state: OperationState;
  readonly message?: string;
  readonly converted_resources?: readonly Resource[];
  readonly uuid?: UUID;
  readonly agent_id?: AgentID;
  readonly resource_provider_id?: ResourceProviderID;
};
export type UUID = Extensible & {
  readonly value: Base64;
};
