//! Translates quorum settings into an operation, for the REST API and the simulator alike.

use wolfden_api::codes::win32;
use wolfden_api::{Operation, Refusal, Witness};
use wolfden_engine::quorum::{HYBRID_SIZE, Model};
use wolfden_engine::state::{ClusterState, Resource};

use crate::lookup;
use crate::request::SetQuorum;

/// Longest path on a device, in characters.
const MAX_PATH_CHARS: usize = 260;

impl SetQuorum {
    /// Fills in the omitted settings with the cluster's current ones.
    #[must_use]
    pub fn or_current(mut self, state: &ClusterState) -> SetQuorum {
        // A new resource or size selects the model again; the old model may not suit it.
        if self.quorum_resource.is_none()
            && self.share_path.is_none()
            && self.max_quorum_log_size.is_none()
        {
            self.quorum_type.get_or_insert_with(|| format!("{:?}", state.quorum.model));
        }
        if self.path.is_none() && self.has_witness().unwrap_or(false) {
            self.path = state.hive.sz("Quorum", "Path");
        }
        self
    }

    /// The requested witness, or else the current one. `None` if the settings select Node Majority.
    ///
    /// # Errors
    /// The settings contradict each other, or there is no such resource.
    pub fn witness<'a>(&self, state: &'a ClusterState) -> Result<Option<&'a Resource>, Refusal> {
        let model = self.model()?;
        check_log_size(model, self.max_quorum_log_size)?;
        if !self.has_witness()? {
            if self.quorum_resource.is_some() || self.path.is_some() {
                let text = "NodeMajority has no witness: leave QuorumResource and Path out, or \
                    choose another QuorumType.";
                return Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text));
            }
            return Ok(None);
        }

        if self
            .path
            .as_ref()
            .is_some_and(|path| path.chars().count() > MAX_PATH_CHARS || path.contains('\0'))
        {
            let text = format!("'Path' has at most {MAX_PATH_CHARS} characters and no NUL.");
            return Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text)
                .with_fact("Maximum", MAX_PATH_CHARS));
        }

        match &self.quorum_resource {
            Some(name) => lookup::resource(state, name).map(Some),
            None => state.quorum_resource().map(Some).ok_or_else(|| {
                let model =
                    model.map_or_else(|| "This quorum".to_owned(), |model| model.to_string());
                let text = format!(
                    "{model} needs a witness. Name it: QuorumResource (cluster quorum set --help)."
                );
                Refusal::new(win32::ERROR_INVALID_PARAMETER, text)
            }),
        }
    }

    /// The operation that applies the settings. `kind` is what the witness's library says that it
    /// is; without it, the witness is assumed to suit the model.
    ///
    /// # Errors
    /// As [`SetQuorum::witness`], or the witness does not suit the model.
    pub fn operation(
        &self,
        state: &ClusterState,
        kind: Option<Witness>,
    ) -> Result<Operation, Refusal> {
        let Some(witness) = self.witness(state)? else {
            return Ok(Operation::SetQuorum {
                resource: None,
                kind: None,
                size: 0,
                path: String::new(),
            });
        };

        let model = self.model()?;
        let kind = kind.or(model.and_then(Model::witness)).unwrap_or(Witness::Disk);
        check_witness_kind(model, kind, &witness.config.name)?;

        let default_size = match model {
            Some(model) => model.size(),
            // Keep the current model if the new device suits it; otherwise the nodes and the
            // witness vote.
            None if state.quorum.model.witness() == Some(kind) => state.quorum.model.size(),
            None => HYBRID_SIZE,
        };
        Ok(Operation::SetQuorum {
            resource: Some(witness.id.into()),
            kind: Some(kind),
            size: self.max_quorum_log_size.unwrap_or(default_size),
            path: self.path.clone().unwrap_or_default(),
        })
    }

    pub(crate) fn model(&self) -> Result<Option<Model>, Refusal> {
        self.quorum_type.as_deref().map(parse_model).transpose()
    }

    fn has_witness(&self) -> Result<bool, Refusal> {
        Ok(match self.model()? {
            Some(model) => model.witness().is_some(),
            None => self.max_quorum_log_size != Some(Model::NodeMajority.size()),
        })
    }
}

fn parse_model(name: &str) -> Result<Model, Refusal> {
    name.parse().map_err(|error: wolfden_engine::quorum::UnknownModelError| {
        Refusal::new(win32::ERROR_INVALID_PARAMETER, format!("QuorumType: {error}."))
            .with_fact("QuorumType", name)
    })
}

/// Checks that the requested log size agrees with the requested model.
fn check_log_size(model: Option<Model>, size: Option<u32>) -> Result<(), Refusal> {
    let (Some(model), Some(requested)) = (model, size) else { return Ok(()) };
    if requested == model.size() {
        return Ok(());
    }

    let text = format!(
        "MaxQuorumLogSize also selects the model: that of {model} is {}. Leave it out, or leave \
         QuorumType out to set the size of the log.",
        model.size()
    );
    Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text)
        .with_fact("MaxQuorumLogSize", requested)
        .with_fact("QuorumType", model))
}

/// Checks that the kind of witness fits the quorum model.
fn check_witness_kind(model: Option<Model>, kind: Witness, name: &str) -> Result<(), Refusal> {
    let Some(required) = model.and_then(Model::witness) else { return Ok(()) };
    match (required == Witness::Disk, kind == Witness::Disk) {
        (true, true) | (false, false) => Ok(()),
        (true, false) => {
            let text = format!(
                "'{name}' is not a storage resource (its class is not CLUS_RESCLASS_STORAGE), and \
                 this model needs a disk. Use NodeAndFileShareMajority with it, or another \
                 resource."
            );
            Err(Refusal::new(win32::ERROR_NOT_QUORUM_CLASS, text).with_fact("Resource", name))
        }
        (false, true) => {
            let text = format!(
                "'{name}' is a disk. Use NodeAndDiskMajority with it, or name a file share witness."
            );
            Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text).with_fact("Resource", name))
        }
    }
}
