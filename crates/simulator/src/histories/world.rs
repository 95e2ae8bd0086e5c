//! Several clusters with one object store and one clock, each with its faults and its application.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use rand::rngs::StdRng;
use rand::{Rng, RngExt, SeedableRng};
use tokio::task::JoinHandle;

use super::Original;
use super::owners::Owners;
use crate::clients::archive::pipeline::{Ledger, Pipeline};
use crate::clients::archive::schemas::Schemas;
use crate::clients::{Clients, Session};
use crate::cluster::{Cluster, STEP};
use crate::nemesis::{Fault, Nemesis};
use crate::parts::{Part, Parts};
use crate::run::Plan;
use crate::store::SharedStore;
use crate::trace::Trace;

/// A cluster may have one node, or replicas that are still being copied, so no disk loses data. Dates are
/// true, because the run waits for retention. Addresses stay, because they distinguish a rollback from a clone.
pub const SPARED: [Fault; 7] = [
    Fault::DiskRots,
    Fault::DiskIsLost,
    Fault::Join,
    Fault::DateJumps,
    Fault::AddressChanges,
    Fault::AllAddressesChange,
    Fault::AddressesSwap,
];

/// The role of a cluster. After a rollback, the new history is production.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SiteId {
    Production,
    Clone,
    Standby,
    Restore,
}

pub struct Site {
    pub cluster: Cluster,
    pub pipeline: Pipeline,
    /// The clients of the schema registry, which work and are audited with the pipeline.
    pub schemas: Option<Schemas>,
    /// The pipeline's task, while it runs.
    task: Option<JoinHandle<Result<(), String>>>,
    nemesis: Option<Nemesis>,
}

pub struct World {
    pub random: StdRng,
    pub store: SharedStore,
    pub trace: Trace,
    /// The number of faults of machines and networks.
    pub faults: u64,
    faults_every: Option<Duration>,
    /// The parts whose faults occur; `None`: all faults do.
    pub parts: Option<Parts>,
    pub clients: Clients,
    /// The clients of the first history; `None` if the clusters have no schema registry.
    pub schemas: Option<Schemas>,
    sites: BTreeMap<SiteId, Site>,
    owners: Owners,
    histories: u64,
}

impl World {
    pub fn new(plan: Plan, trace: &Trace) -> Self {
        let mut random = StdRng::seed_from_u64(plan.seed);
        Self {
            store: SharedStore::new(random.next_u64()),
            random,
            trace: trace.clone(),
            faults: 0,
            faults_every: plan.faults_every,
            parts: None,
            clients: Clients::new(),
            schemas: Some(Schemas::default()),
            sites: BTreeMap::new(),
            owners: Owners::default(),
            histories: 0,
        }
    }

    pub fn now(&self) -> Duration {
        self.clients.now()
    }

    pub fn site(&mut self, id: SiteId) -> &mut Site {
        self.sites.get_mut(&id).expect("the cluster was added")
    }

    /// Starts the machines of a cluster within a second.
    pub fn add(&mut self, id: SiteId, mut cluster: Cluster) {
        cluster.now = self.now();
        let pipeline = Pipeline::new(0, Ledger::default());
        let schemas = self.schemas.as_ref().map(Schemas::fork);
        self.sites.insert(id, Site { cluster, pipeline, schemas, task: None, nemesis: None });
        self.power_on(id);
    }

    /// Starts the machines of a cluster that are off, within a second.
    pub fn power_on(&mut self, id: SiteId) {
        let (now, site) = (self.now(), self.sites.get_mut(&id).expect("the cluster was added"));
        for machine in site.cluster.machines.values_mut().filter(|machine| !machine.is_up()) {
            machine.start_at(now + Duration::from_millis(self.random.random_range(0..1000)));
        }
        self.trace.line(now, format_args!("{id:?} starts"));
    }

    /// Ends all faults, and keeps the machines of a cluster off until [`Self::power_on`].
    pub fn power_off(&mut self, id: SiteId) {
        self.stop_faults();
        self.trace.line(self.now(), format_args!("{id:?} is switched off"));
        for machine in self.site(id).cluster.machines.values_mut() {
            machine.cut_power();
            machine.start_at(Duration::MAX);
        }
    }

    /// Begins a new history of the application in a cluster that is a copy of another.
    pub fn attach(&mut self, id: SiteId, ledger: Ledger) -> Result<(), String> {
        self.histories += 1;
        let pipeline = Pipeline::new(self.histories, ledger);
        self.site(id).pipeline = pipeline.clone();
        self.call(id, |session| pipeline.attach(session))
    }

    /// Destroys a cluster and its application at once, and returns their ledger.
    pub fn destroy(&mut self, id: SiteId) -> Ledger {
        self.trace.line(self.now(), format_args!("{id:?} is destroyed"));
        let mut site = self.sites.remove(&id).expect("the cluster was added");
        site.task.iter().for_each(JoinHandle::abort);
        site.cluster.destroy();
        self.faults += site.nemesis.iter().flat_map(|nemesis| nemesis.caused().values()).sum::<u64>();
        site.pipeline.ledger()
    }

    /// Starts the random faults of a cluster. The store has faults while any cluster has.
    pub fn start_faults(&mut self, id: SiteId) {
        let Some(pause) = self.faults_every else { return };
        let mut nemesis = Nemesis::new(self.random.next_u64(), pause);
        self.parts.iter().for_each(|parts| nemesis.limit_to(parts, None, 0));
        nemesis.spared.extend(SPARED);
        nemesis.set_next_fault(self.now() + pause.mul_f64(self.random.random()));
        self.site(id).nemesis.get_or_insert(nemesis);
    }

    pub fn stop_faults(&mut self) {
        self.store.repair();
        for site in self.sites.values_mut() {
            if let Some(mut nemesis) = site.nemesis.take() {
                nemesis.withdraw(&mut site.cluster);
                self.faults += nemesis.caused().values().sum::<u64>();
            }
        }
    }

    pub fn start_pipeline(&mut self, id: SiteId) {
        let (pipeline, schemas) = (self.site(id).pipeline.clone(), self.site(id).schemas.clone());
        let application = async move |mut session: Session| {
            let Some(schemas) = schemas else { return pipeline.run(session).await };
            tokio::select! {
                Err(finding) = schemas.work(session.fork()) => Err(finding),
                result = pipeline.run(session) => result,
            }
        };
        self.site(id).task = Some(self.spawn(id, application));
    }

    /// Lets the application run on unchecked, because its cluster is about to reject it.
    pub fn release_pipeline(&mut self, id: SiteId) -> Option<JoinHandle<Result<(), String>>> {
        self.site(id).task.take()
    }

    /// Waits until the application has processed all its input.
    pub fn stop_pipeline(&mut self, id: SiteId) -> Result<(), String> {
        self.site(id).pipeline.stop();
        while self.site(id).task.is_some() {
            self.step()?;
        }
        Ok(())
    }

    pub fn audit(&mut self, id: SiteId) -> Result<(), String> {
        let pipeline = self.site(id).pipeline.clone();
        self.call(id, |session| pipeline.audit(session))?;
        self.site(id).schemas.clone().map_or(Ok(()), |it| self.call(id, |session| it.audit(session)))
    }

    /// Runs a client of a cluster to its end.
    pub fn call<T: Send + 'static, F: Future<Output = Result<T, String>> + Send + 'static>(
        &mut self,
        id: SiteId,
        client: impl FnOnce(Session) -> F,
    ) -> Result<T, String> {
        let task = self.spawn(id, client);
        while !task.is_finished() {
            self.step()?;
        }
        self.clients.result(task).map_err(|finding| format!("{id:?}: {finding}"))
    }

    fn spawn<F: Future<Output: Send + 'static> + Send + 'static>(
        &mut self,
        id: SiteId,
        client: impl FnOnce(Session) -> F,
    ) -> JoinHandle<F::Output> {
        let site = self.sites.get_mut(&id).expect("the cluster was added");
        self.clients.spawn(client(self.clients.session_in(&mut site.cluster, format!("{id:?}"))))
    }

    /// Lets a random number of seconds pass.
    pub fn pass(&mut self, seconds: Range<u64>) -> Result<(), String> {
        let end = self.now()
            + Duration::from_millis(self.random.random_range(seconds.start * 1000..seconds.end * 1000));
        while self.now() < end {
            self.step()?;
        }
        Ok(())
    }

    pub fn step(&mut self) -> Result<(), String> {
        self.clients.run(STEP);
        if self.sites.values().any(|site| site.nemesis.is_some())
            && self.parts.as_ref().is_none_or(|parts| parts.has(Part::StoreFaults))
            && let Some(conditions) = self.store.act(self.now())
        {
            self.trace.line(self.now(), format_args!("{conditions}"));
        }
        for (id, site) in &mut self.sites {
            site.cluster.step();
            if let Some(nemesis) = &mut site.nemesis {
                nemesis.act(&mut site.cluster);
            }
            if let Some((name, owner)) = self.owners.update(&self.store, *id).pop() {
                return Err(format!("{id:?} has deleted or overwritten {name}, which {owner:?} wrote."));
            }
            let result = site.task.take_if(|task| task.is_finished()).map(|task| self.clients.result(task));
            if let Some(finding) = site.cluster.findings.pop().or(result.and_then(Result::err)) {
                return Err(format!("{id:?}: {finding}"));
            }
        }
        Ok(())
    }
}

impl Original for World {
    fn cluster(&mut self) -> &mut Cluster {
        &mut self.site(SiteId::Production).cluster
    }

    fn clients(&self) -> &Clients {
        &self.clients
    }

    fn session(&mut self) -> Session {
        let site = self.sites.get_mut(&SiteId::Production).expect("the cluster was added");
        self.clients.session_in(&mut site.cluster, "Production".into())
    }

    fn start_work(&mut self) {
        self.start_pipeline(SiteId::Production);
        self.start_faults(SiteId::Production);
    }

    fn step(&mut self) -> Result<(), String> {
        Self::step(self)
    }
}
